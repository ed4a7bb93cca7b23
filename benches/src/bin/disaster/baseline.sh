# The baseline: copies the snapshot $1 to each member in turn, runs etcdutl, and starts all. It checks nothing.
# $2 is the image of etcd.
set -eu
k() { kubectl --namespace clusters-prod "$@"; }
url() { echo "https://$1.etcd-discovery.clusters-prod.svc:2380"; }
k scale deployment/kube-apiserver statefulset/etcd --replicas 0
k delete pods --selector 'app in (etcd, kube-apiserver)' --force
for member in etcd-0 etcd-1 etcd-2; do
  k create --filename - <<END
apiVersion: v1
kind: Pod
metadata: {name: fill-$member}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: data-$member}}]
  containers: [{name: fill, image: "$2", command: [sleep, infinity], volumeMounts: [{name: data, mountPath: /var/lib}]}]
END
  k wait "pod/fill-$member" --for condition=Ready --timeout 5m
  k exec --stdin "fill-$member" -- sh -c 'rm -rf /var/lib/data && cat >/var/lib/snapshot' <"$1"
  k exec "fill-$member" -- etcdutl snapshot restore /var/lib/snapshot --data-dir /var/lib/data --name $member \
    --initial-cluster "etcd-0=$(url etcd-0),etcd-1=$(url etcd-1),etcd-2=$(url etcd-2)" \
    --initial-advertise-peer-urls "$(url $member)" 2>/dev/null
  k delete "pod/fill-$member" --force
done
k scale statefulset/etcd --replicas 3
k scale deployment/kube-apiserver --replicas 2
