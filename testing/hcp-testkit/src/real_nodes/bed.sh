#!/bin/bash
# The namespaces and servers behind `RealNodes`. The first argument names a function `do_*`.
#
# guard         on the machine; removes the directory and the cgroups afterwards
#  `- hub       own namespaces: the test, the API server, its controllers, kube-proxy and DNS
#      `- node  own namespaces inside those of the hub: the kubelet, containerd and the pods
set -euo pipefail
shopt -s nullglob

hub=10.200.0.1 # Node N has the address $hub followed by N.
isolated=(unshare --net --mount --pid --ipc --uts --cgroup --fork --kill-child --mount-proc)

retry() {
  local end=$((SECONDS + 300)) said
  until said=$("$@" 2>&1); do
    if ((SECONDS > end)); then echo "timed out: $*: $said" >&2 && return 1; fi
    sleep 0.5
  done
}

# Runs a function for several nodes concurrently.
for_each() {
  local node job jobs=()
  for node in "${@:2}"; do "$1" "$node" & jobs+=($!); done
  for job in "${jobs[@]}"; do wait "$job"; done
}

# --- Cgroups and mounts

hierarchies() { grep -E '^[0-9]+:[a-z_,]+:' /proc/self/cgroup; }
own_cgroups() { hierarchies | sed -E 's|^[0-9]+:([^:]+):|/sys/fs/cgroup/\1|'; }

# Replaces this process with a command in new cgroups of the name $1, and in new namespaces.
isolate() {
  local parent file
  for parent in $(own_cgroups); do
    mkdir "$parent/$1"
    for file in cpuset.cpus cpuset.mems; do
      if [ -e "$parent/$file" ]; then cat "$parent/$file" >"$parent/$1/$file"; fi
    done
    # By default, all servers together would get the processor time of one compiler.
    if [ -e "$parent/cpu.shares" ]; then echo 4096 >"$parent/$1/cpu.shares"; fi
    echo $BASHPID >"$parent/$1/cgroup.procs"
  done
  exec "${isolated[@]}" catatonit -- "$dir/bed.sh" "${@:2}"
}

# A cgroup can only be removed when it is empty, so this also waits for its processes to end.
remove_cgroups() {
  local parent
  for parent in $(own_cgroups); do
    if [ -d "$parent/$1" ]; then retry find "$parent/$1" -depth -type d -delete; fi
  done
}

# Hides the cgroups and sockets of the machine, and makes its kernel settings read-only.
seal() {
  local part
  if ((PPID != 1)); then echo "bed.sh: not in new namespaces; use RealNodes" >&2 && exit 2; fi
  umount -R /sys/fs/cgroup
  mount -t tmpfs run /run
  mount -t sysfs -o ro sys /sys
  mount -t tmpfs cgroup /sys/fs/cgroup
  for part in $(hierarchies | cut -d : -f 2); do
    mkdir "/sys/fs/cgroup/$part"
    mount -t cgroup -o "$part" cgroup "/sys/fs/cgroup/$part"
  done
  for part in vm kernel fs; do mount --bind -o ro /proc/sys/$part /proc/sys/$part; done
  # The file may be a link into /run.
  part=$(realpath -m /etc/resolv.conf)
  if [[ $part = /run/* ]]; then install -D /dev/null "$part"; fi
  cover /etc/resolv.conf "nameserver $hub"$'\nsearch svc.cluster.local cluster.local'
  ip link set lo up
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

# Gives a file another content, in this mount namespace only.
cover() {
  local file
  file=$(mktemp -p /run)
  echo "$2" >"$file"
  mount --bind "$file" "$1"
}

# --- On the machine

# [PROGRAMS]: prints why this machine cannot run nodes, or nothing.
do_check() {
  local name
  if ((EUID != 0)); then echo "real nodes need root" && return; fi
  for name in unshare nsenter setsid ip pgrep; do
    if ! command -v $name >/dev/null; then echo "real nodes need $name on PATH" && return; fi
  done
  if [[ $(hierarchies) != *:memory:* ]]; then echo "real nodes need cgroup v1" && return; fi
  for name in $(own_cgroups); do
    if [ ! -w "$name" ]; then echo "real nodes need to write to $name" && return; fi
  done
  if ! name=$("${isolated[@]}" ip link add lan type bridge 2>&1); then
    echo "real nodes need namespaces and a bridge: $name"
  elif [ "$(stat -f -c %T "${TMPDIR:-/tmp}")" = overlayfs ]; then
    echo "real nodes need a TMPDIR that is not on overlayfs"
  elif (($#)) && [ ! -e "$1/usr/bin/kubelet" ]; then
    echo "the programs of real nodes are missing; run cargo xtask test --only nodes"
  fi
}

# PROGRAMS ETCD ETCDCTL COMMAND...: runs the command in a new hub, until it ends or stdin closes.
do_guard() {
  local name status=0
  dir=$(realpath "$(mktemp -d -t hcp-nodes-XXXXXX)")
  trap clean_up EXIT
  install "$0" "$dir/bed.sh"
  mkdir "$dir"/{bin,hub,images,tmp}
  ln -s "$(realpath "$1")" "$dir/programs"
  ln -s "$(realpath "$2")" "$dir/bin/etcd"
  ln -s "$(realpath "$3")" "$dir/bin/etcdctl"
  ln -s "$(dirname "$(realpath "$2")")/etcdutl" "$dir/bin/etcdutl"
  for name in iptables{,-save,-restore}; do
    ln -s ../programs/usr/sbin/xtables-nft-multi "$dir/bin/$name"
  done
  unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY KUBERNETES_SERVICE_{HOST,PORT}
  export HCP_NODES_DIR=$dir KUBECONFIG=$dir/kubeconfig KUBECACHEDIR=$dir/tmp TMPDIR=$dir/tmp
  PATH=$dir/bin:$dir/programs/usr/bin:$dir/programs/usr/sbin:$dir/programs/bin:$PATH
  isolate "${dir##*/}" hub "${@:4}" </dev/null &
  cat <&0 >/dev/null &
  wait -n || status=$?
  exit $status
}

clean_up() {
  local job
  # Nobody may be left to read this process's output.
  trap '' PIPE
  for job in $(jobs -pr); do disown "$job" && kill -9 "$job" || true; done
  remove_cgroups "${dir##*/}"
  rm -rf --one-file-system "$dir"
}

# --- In the hub

do_hub() {
  local link
  seal
  ip link add lan up address 02:00:00:00:00:01 type bridge
  ip address add $hub/24 dev lan
  ip route add 10.96.0.0/16 dev lan
  for link in all lan; do echo 0 >/proc/sys/net/ipv4/conf/$link/send_redirects; done
  if "$@"; then return; fi
  set +e
  tail -n 3 "$dir"/{hub,node-?}/*.log "$dir"/node-?/log/pods/*/*/*.log | cut -c -300
  timeout 10 kubectl get nodes,pods --all-namespaces --output wide
  timeout 10 kubectl events --all-namespaces --types Warning | tail -n 20
  if [ -n "${HCP_NODES_HOLD:-}" ]; then
    echo "The cluster runs until you end the test. Use: $dir/bed.sh enter kubectl get pods"
    sleep infinity
  fi
  return 1
}

# COMMAND...: runs a command of a person in the hub.
do_enter() {
  dir=$(dirname "$(realpath "$0")")
  KUBECONFIG=$dir/kubeconfig KUBECACHEDIR=$dir/tmp PATH=$dir/bin:$dir/programs/usr/bin:$PATH \
    nsenter --target "$(pgrep -f "^catatonit -- $dir/bed.sh hub")" --net --mount --pid "$@"
}

# LOG COMMAND...: starts a server, without the environment of the test.
serve() {
  local libraries=("$dir"/programs/usr/lib/*-linux-*)
  env -i PATH="$PATH" HOME="$dir" TMPDIR=/run HCP_NODES_DIR="$dir" KUBECONFIG="$KUBECONFIG" \
    LD_LIBRARY_PATH="${libraries[0]}" XTABLES_LIBDIR="${libraries[0]}/xtables" \
    "${@:2}" >>"$1.log" 2>&1 </dev/null &
}

# COUNT CONTROL_PLANE_COUNT: starts the cluster.
do_up() {
  local n etcd=http://127.0.0.1:2379
  busybox_image
  for n in $(seq "$1"); do mkdir -p "node-$n"/{lib/volumes,log,cni,manifests,loaded}; done
  if (($2)); then
    etcd=http://${hub}1:2379,http://${hub}2:2379,http://${hub}3:2379
    do_image localhost/control-plane-etcd:1 bin/etcd /bin/etcd
    for n in 1 2 3; do etcd_pod $n >node-$n/manifests/etcd.yaml; done
  else
    serve hub/etcd etcd --data-dir hub/etcd --unsafe-no-fsync
  fi
  for_each boot node-?
  retry etcdctl --endpoints $etcd endpoint health
  control_plane $etcd
  for_each wait_ready node-?
  kubectl create --filename - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
END
  for n in $(seq "$2"); do
    retry kubectl label node "node-$n" node-role.kubernetes.io/control-plane=
    retry kubectl wait --namespace kube-system --for condition=Ready "pod/etcd-node-$n"
  done
  retry kubectl get serviceaccount/default configmap/kube-root-ca.crt
  retry kubectl --server https://kubernetes.default.svc --request-timeout 2s get --raw /readyz
}

control_plane() {
  local common=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  serve hub/api kube-apiserver --etcd-servers "$1" --advertise-address $hub \
    --service-cluster-ip-range 10.96.0.0/16 --authorization-mode RBAC \
    --tls-cert-file pki/api.crt --tls-private-key-file pki/api.key --client-ca-file pki/ca.crt \
    --service-account-issuer https://kubernetes.default.svc \
    --service-account-key-file pki/api.crt --service-account-signing-key-file pki/api.key \
    --kubelet-client-certificate pki/api.crt --kubelet-client-key pki/api.key \
    --kubelet-preferred-address-types InternalIP
  retry kubectl get --raw /readyz
  serve hub/controllers kube-controller-manager "${common[@]}" --root-ca-file pki/ca.crt \
    --service-account-private-key-file pki/api.key --flex-volume-plugin-dir "$dir/hub/flex"
  serve hub/scheduler kube-scheduler "${common[@]}"
  # One proxy serves all nodes, because their traffic to Services passes the hub.
  serve hub/proxy kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override node-1 \
    --masquerade-all --oom-score-adj "$(</proc/self/oom_score_adj)" --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  cat >hub/Corefile <<END
. {
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG kube-env
  }
}
END
  serve hub/dns coredns -conf hub/Corefile
  touch hub/ready
}

etcd_pod() {
  local n members=
  for n in 1 2 3; do members+=,node-$n=http://$hub$n:2380; done
  cat <<END
apiVersion: v1
kind: Pod
metadata: {name: etcd, namespace: kube-system, labels: {component: etcd, tier: control-plane}}
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  volumes: [{name: data, hostPath: {path: /var/lib/etcd, type: DirectoryOrCreate}}]
  containers:
  - name: etcd
    image: localhost/control-plane-etcd:1
    command:
    - etcd
    - --name=node-$1
    - --data-dir=/var/lib/etcd
    - --unsafe-no-fsync
    - --listen-client-urls=http://$hub$1:2379
    - --advertise-client-urls=http://$hub$1:2379
    - --listen-peer-urls=http://$hub$1:2380
    - --initial-advertise-peer-urls=http://$hub$1:2380
    - --initial-cluster=${members#,}
    resources: {requests: {cpu: 500m}}
    volumeMounts: [{name: data, mountPath: /var/lib/etcd}]
    readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 1, timeoutSeconds: 15}
END
}

# NODE NAME
do_volume() {
  mkdir -m 777 "$1/lib/volumes/$2"
  kubectl create --filename - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $2}
spec:
  storageClassName: local
  capacity: {storage: 100Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /var/lib/volumes/$2}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$1]}]
END
  # The scheduler can miss that a volume has become available, and then lets a pod wait for five
  # minutes. A later change makes it look again.
  retry is_offered "$2"
  kubectl label "pv/$2" "kubernetes.io/hostname=$1"
}

# NODE NAME MEGABYTES: gives a volume a size. Its files are in memory, and only the node sees them.
do_limit() {
  local inside=(nsenter --target "$(<"$1/pid")" --mount --pid) path=/var/lib/volumes/$2 options=size=$3m
  if "${inside[@]}" mountpoint -q "$path"; then options+=,remount; fi
  "${inside[@]}" mount -t tmpfs -o "$options" volume "$path"
}

is_offered() {
  kubectl get "pv/$1" --output 'jsonpath={.status.phase}' | grep -E 'Available|Bound'
}

# --- Images

# NAME [FILE PATH]...
do_image() {
  local name=$1 root library
  root=$(mktemp -d)
  while (($# > 1)); do
    install -D "$2" "$root/$3"
    # ldd does not name the loader of a program that needs no library.
    for library in $({ ldd "$2" 2>/dev/null || true; ldd "$BASH" | grep /ld-; } | grep -o '/[^ ]*'); do
      install -D "$library" "$root/$library"
    done
    shift 2
  done
  pack "$name" "$root" "$([ ! -e "$root/entrypoint" ] || echo '"/entrypoint"')"
  for_each load_if_on node-?
}

busybox_image() {
  local root name
  root=$(mktemp -d)
  install -D -t "$root/bin" "$(command -v busybox)" "$(command -v catatonit)"
  for name in $(busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$name"; done
  pack localhost/busybox:1 "$root" '"catatonit", "-P"'
}

# NAME ROOT ENTRYPOINT
pack() {
  local work
  work=$(mktemp -d)
  chmod 755 "$2"
  install -d -m 1777 "$2/tmp"
  tar -C "$2" -cf "$work/layer" .
  cat >"$work/config" <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "config": {"Env": ["PATH=/usr/local/bin:/usr/bin:/bin"], "Entrypoint": [$3]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum "$work/layer" | cut -c -64)"]}}
END
  echo '[{"Config": "config", "RepoTags": ["'"$1"'"], "Layers": ["layer"]}]' >"$work/manifest.json"
  tar -C "$work" -cf "$work/image" manifest.json config layer
  mv "$work/image" "images/$(date +%s%N)"
  rm -r "$work" "$2"
}

load_if_on() {
  if [ -e "$1/pid" ]; then nsenter --target "$(<"$1/pid")" --mount "$dir/bed.sh" load "$1"; fi
}

do_load() {
  local image
  retry test -S /run/containerd/containerd.sock
  for image in "$dir"/images/*; do
    if [ -e "$dir/$1/loaded/${image##*/}" ]; then continue; fi
    ctr --namespace k8s.io images import "$image"
    touch "$dir/$1/loaded/${image##*/}"
  done
}

# --- Power

do_on() {
  if [ -e "$1/pid" ]; then echo "$1 is on already" >&2 && return 1; fi
  boot "$1"
  wait_ready "$1"
}

do_off() {
  if [ ! -e "$1/pid" ]; then return; fi
  # The link goes first, so that no peer sees a connection close.
  ip link delete "$1"
  kill -9 "$(<"$1/pid")"
  remove_cgroups "$1"
  rm "$1/pid"
}

boot() {
  local n=${1#node-}
  cat /proc/sys/kernel/random/uuid >"$1/boot-id"
  isolate "$1" node "$n" >>"$1/boot.log" 2>&1 </dev/null &
  retry rm "$1/sealed"
  pgrep -P $! >"$1/pid"
  ip link add "$1" up master lan type veth peer eth0 netns "$(<"$1/pid")"
  ip route replace "10.244.$n.0/24" via "$hub$n"
}

wait_ready() {
  retry kubectl wait "node/$1" --for "jsonpath={.status.nodeInfo.bootID}=$(<"$1/boot-id")"
  retry kubectl wait "node/$1" --for condition=Ready
}

# --- In a node

do_node() {
  local n=$1 setting taints=
  seal
  hostname "node-$n"
  # The node cannot write to the machine's root file system, not even through a hostPath.
  mount --bind "$dir" "$dir"
  mount -o remount,bind,ro /
  cd "$dir/node-$n"
  mount --bind lib /var/lib
  mount --bind log /var/log
  mount --bind /dev/null /dev/kmsg
  # The kubelet insists on these values, and would set them for the whole machine.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    cover "/proc/sys/${setting%=*}" "${setting#*=}"
  done
  cover /proc/sys/kernel/random/boot_id "$(<boot-id)"
  mount --make-rshared /
  touch sealed
  retry ip address add "$hub$n/24" dev eth0
  ip link set eth0 address "02:00:00:00:00:1$n" up
  ip route add default via $hub
  ip route add unreachable "10.244.$n.0/24"
  configure_node "$n"
  serve containerd containerd --config containerd.toml
  do_load "node-$n"
  # A kubelet that starts before the API server needs over a minute to create its mirror pods. So
  # a standalone one starts etcd.
  if [ -e manifests/etcd.yaml ]; then
    taints=--register-with-taints=node-role.kubernetes.io/control-plane:NoSchedule
    if [ ! -e ../hub/ready ]; then
      serve kubelet kubelet --config kubelet.yaml --node-ip "$hub$n"
      retry test -e ../hub/ready
      kill $! && wait $! || true
    fi
  fi
  retry test -e ../hub/ready
  serve kubelet kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "$hub$n" \
    --node-labels "topology.kubernetes.io/zone=zone-$n" $taints
  wait
}

configure_node() {
  cat >cni/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp",
 "ipam": {"type": "host-local", "subnet": "10.244.$1.0/24", "routes": [{"dst": "10.0.0.0/8"}]}}]}
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/busybox:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "$dir/programs/usr/lib/cni", conf_dir = "$PWD/cni"}
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."$hub:5000"]
endpoint = ["http://$hub:5000"]
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {x509: {clientCAFile: "$dir/pki/ca.crt"}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
staticPodPath: "$PWD/manifests"
clusterDNS: [$hub]
clusterDomain: cluster.local
protectKernelDefaults: true
oomScoreAdj: $(</proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
failSwapOn: false
makeIPTablesUtilChains: false
volumePluginDir: /var/lib/kubelet/flex
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 100Mi}
END
}

case $1 in
check | guard | enter) ;;
hub) dir=$HCP_NODES_DIR ;;
*) dir=$HCP_NODES_DIR && cd "$dir" ;;
esac
"do_$1" "${@:2}"
