# The life of the Debian package on a machine whose /usr, /etc, /run and /var/lib are its own. Nothing of it reaches the machine below,
# but for cgroups and the network namespace, which are a test host's.
# Usage: machine.sh UNPACKED-PACKAGE ITS-SCRIPTS WORK-FOLDER CGROUP IMAGE ADDRESS
set -eu
package=$1 scripts=$2 work=$3 cgroup=$4 image=$5 address=$6

mount --make-rprivate /
mkdir -p "$work"
mount -t tmpfs tmpfs "$work"
mkdir "$work/upper" "$work/work"
mount -t overlay overlay -o "lowerdir=$package/usr:/usr" /usr
mount -t overlay overlay -o "lowerdir=$package/etc:/etc,upperdir=$work/upper,workdir=$work/work" /etc
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib
echo "{\"cgroup-parent\": \"$cgroup\"}" >/etc/skep/daemon.json

start() {
  skepd >>/run/skepd.log 2>&1 &
  daemon=$!
  tries=300
  until skep version >/dev/null 2>&1; do
    tries=$((tries - 1))
    [ "$tries" -gt 0 ] || { cat /run/skepd.log; exit 1; }
    sleep 0.2
  done
}
stop() {
  kill "$daemon"
  wait "$daemon"
}
processes() { find /sys/fs/cgroup -path "*$cgroup/*" -name cgroup.procs -exec cat {} + 2>/dev/null | sort -un | tr '\n' ' '; }

start
skep load -i "$image"
skep swarm init --advertise-addr "$address" >/dev/null
skep service create --quiet --name web --replicas 2 --mount source=data,target=/data skep-web:1
skep volume create empty >/dev/null
echo rows >/var/lib/skep/volumes/data/_data/.table
containers() { skep inspect -f '{{.State.Pid}}' $(skep ps -q) | sort -n | tr '\n' ' '; }
before=$(containers)
[ "$(echo $before | wc -w)" = 2 ]

nft 'add table ip filter; add chain ip filter FORWARD { type filter hook forward priority 0; policy drop; }'
tries=100
until nft list chain ip filter FORWARD | grep -q 'jump SKEP'; do
  tries=$((tries - 1))
  [ "$tries" -gt 0 ] || { echo "the firewall is not opened"; exit 1; }
  sleep 0.2
done

echo "== upgrade"
stop
start
echo "before: $before; now: $(containers)"

echo "== remove"
stop
sh "$scripts/postrm" remove
kill -0 $before && echo "their processes run"

echo "== purge"
sh "$scripts/postrm" purge | tee "$work/purged"
echo "== kept"
ls -A /var/lib/skep /var/lib/skep/volumes
start
skep volume ls -q
stop
sh "$scripts/postrm" purge >/dev/null
cat /var/lib/skep/volumes/data/_data/.table
sh -c "$(sed -n 's/.*to delete them, run: //p' "$work/purged")"
rmdir /var/lib/skep
echo "== left"
processes
grep -E ' /(run|var/lib)/skep' /proc/self/mounts || true
ls -d /run/skep /var/lib/skep 2>/dev/null || true
nft list ruleset
ip -o link show | grep ': sk' || true
