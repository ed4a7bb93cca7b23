# Gives this member the data of a backup, or its old data back. Runs in each etcd pod before etcd, after each start of the pod.
# Nothing is deleted but unfinished copies. A move is one step, so this may be killed at any point and run again.
# A pod beside a member runs it in parts: `unpack` while the member serves, then `hold`, and `swap` when the member has stopped.
set -eu
trap 'exit 143' TERM
# Older releases give these values to etcd as flags.
: "${ETCD_DATA_DIR:=/var/lib/data}" "${ETCD_INITIAL_CLUSTER:=$INITIAL_CLUSTER}"
: "${ETCD_INITIAL_ADVERTISE_PEER_URLS:=https://$HOSTNAME.etcd-discovery.$NAMESPACE.svc:2380}"
scratch=/etc/restore-scratch
old=$ETCD_DATA_DIR.before-$RESTORE_RUN
new=$ETCD_DATA_DIR.restored-$RESTORE_RUN
held=$new.held

# Makes the data directory $1 of the backup.
unpack() {
  # The copies of an earlier attempt may have filled the volume.
  rm -rf "$ETCD_DATA_DIR".restored-*.part "$ETCD_DATA_DIR".restored-*.snapshot "$ETCD_DATA_DIR".restored-*.held
  rm -f "$scratch/inbox" "$scratch/snapshot" "$scratch/unzipped" "$scratch/checked" "$scratch/folder" "$scratch/offer"
  # If the volume has no room for the snapshot beside the data that are made of it, the node's disk holds it.
  snapshot=$1.snapshot
  free=$(df -B1 --output=avail "$(dirname "$ETCD_DATA_DIR")" | tail -n 1)
  if [ "$free" -lt $((2 * RESTORE_SIZE + 256000000)) ]; then snapshot=$scratch/snapshot; fi
  # A pod beside a member also takes a finished data directory, which gets its name when it is checked.
  if [ "${part:-all}" = unpack ]; then
    mkdir "$1.part"
    ln -s "$1.part" "$scratch/folder"
    version=$(etcd --version | { read -r _ _ number && echo "$number"; }) || version=unknown
    echo "$HOSTNAME $RESTORE_RUN $RESTORE_BUMP $version $ETCD_INITIAL_CLUSTER" >"$scratch/offer"
  fi
  # Without a URL, the runbook writes to this link through pods/exec. It sends the last bytes only of a verified backup.
  : >"$snapshot"
  ln -s "$snapshot" "$scratch/inbox"
  until [ -s /etc/restore/curl ] || [ -e "$1.part/data" ] || [ "$(wc -c <"$snapshot")" -ge "$RESTORE_SIZE" ]; do sleep 1; done
  rm -f "$scratch/inbox" "$scratch/folder"
  if [ -e "$1.part/data" ]; then
    sync
    mv "$1.part/data" "$1"
    rm -rf "$snapshot" "$1.part"
    return
  fi
  rm -rf "$1.part"
  if [ -s /etc/restore/curl ]; then
    # The URL is a secret: it must not be an argument.
    curl --config /etc/restore/curl --fail --silent --show-error --retry 5 --output "$snapshot"
    echo "$RESTORE_SHA256  $snapshot" | sha256sum --check --quiet
    : >"$scratch/checked"
  fi
  # If sha256sum or gzip has checked every byte, etcdutl need not hash the file again.
  is_checked=false
  if [ -e "$scratch/checked" ]; then is_checked=true; fi
  tool=etcdutl
  if ! command -v etcdutl >/dev/null; then tool=etcdctl; fi
  "$tool" snapshot restore "$snapshot" --data-dir "$1.part" --name "$HOSTNAME" \
    --initial-cluster "$ETCD_INITIAL_CLUSTER" --initial-advertise-peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS" \
    --initial-cluster-token "$RESTORE_RUN" --bump-revision "$RESTORE_BUMP" --mark-compacted --skip-hash-check=$is_checked
  rm "$snapshot"
  sync
  mv "$1.part" "$1"
}

# Frees the volume. The data lose their name first, so that a swap never gets a part of them.
discard() {
  if [ -e "$held" ]; then mv "$held" "$held.part"; fi
  rm -rf "$held.part" "$held.snapshot"
}

is_swapped() { [ -e "$old" ] && ! [ -e "$new" ]; }

case ${part:-all} in
unpack)
  trap discard EXIT
  unpack "$held"
  trap - EXIT
  exit 0
  ;;
hold)
  trap discard EXIT
  while :; do sleep 1; done
  ;;
swap)
  if ! is_swapped && ! [ -e "$new" ]; then mv "$held" "$new"; fi
  ;;
esac

if [ "$RESTORE_UNDO" = true ]; then
  # These may have filled the volume. No member has ever used them.
  rm -rf "$new" "$new.part" "$new.snapshot" "$held" "$held.part" "$held.snapshot"
  if [ -e "$old" ]; then
    if [ -e "$ETCD_DATA_DIR" ]; then mv "$ETCD_DATA_DIR" "$new.undone"; fi
    mv "$old" "$ETCD_DATA_DIR"
  fi
  exit 0
fi

if is_swapped; then exit 0; fi
if ! [ -e "$new" ]; then unpack "$new"; fi
if ! [ -e "$old" ]; then
  if [ -e "$ETCD_DATA_DIR" ]; then mv "$ETCD_DATA_DIR" "$old"; else mkdir "$old"; fi
fi
mv "$new" "$ETCD_DATA_DIR"
