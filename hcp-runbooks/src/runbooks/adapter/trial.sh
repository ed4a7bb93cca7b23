# Tries what restore_member.sh needs, without any volume of a member. Then serves as an empty etcd, so that the runbook can try to connect.
set -eu
if [ -s /etc/restore/curl ]; then
  # The URL is a secret: it must not be an argument.
  curl --config /etc/restore/curl --fail --silent --show-error --connect-timeout 15 --retry 2 --range 0-0 --output /dev/null
fi
if [ "$(df -B1 --output=avail /etc/restore-scratch | tail -n 1)" -lt "$RESTORE_SIZE" ]; then
  echo "the disk of its node has no room for $RESTORE_SIZE bytes" >&2
  exit 1
fi
sha256sum /dev/null >/dev/null
tool=etcdutl
if ! command -v etcdutl >/dev/null; then tool=etcdctl; fi
if ! "$tool" snapshot restore --help | grep -q -e --bump-revision; then
  echo "$tool of this image cannot raise the revision; it must be 3.5.10 or newer" >&2
  exit 1
fi

case $TRIAL_ADDRESS in *:*) TRIAL_ADDRESS="[$TRIAL_ADDRESS]" ;; esac
exec etcd --data-dir /var/lib/trial --log-level error \
  --listen-client-urls "https://$TRIAL_ADDRESS:2379,https://localhost:2379" --advertise-client-urls https://localhost:2379 \
  --cert-file /etc/etcd/tls/server/server.crt --key-file /etc/etcd/tls/server/server.key \
  --client-cert-auth --trusted-ca-file /etc/etcd/tls/etcd-ca/ca.crt
