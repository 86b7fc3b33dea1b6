# Makes a test host look like a Debian server with sshd, and becomes that sshd. It must run in mount and UTS namespaces
# of its own. apt, dpkg and sudo are real, and change only this host's /usr, /etc and /var. systemctl is a stand-in,
# whose reboot only leaves a file for test/support/cluster/ssh-server.ts. The machine's systemd is hidden with its /run.
# Usage: ssh-host.sh FOLDER NAME ADDRESS CGROUP PUBLIC-KEY INSTALLED-PACKAGE…
set -eu
folder=$1 name=$2 address=$3 cgroup=$4 key=$5
shift 5

mount --make-rprivate /
for part in usr etc var; do
  mkdir -p "$folder/$part/upper" "$folder/$part/work"
  mount -t overlay overlay -o "lowerdir=/$part,upperdir=$folder/$part/upper,workdir=$folder/$part/work" "/$part"
done
# The clean-up of test hosts finds their proxies in the machine's /run/skep-proxy.
mkdir -p /run/skep-proxy "$folder/run/skep-proxy" "$folder/run/sshd" "$folder/run/systemd/system"
mount --bind /run/skep-proxy "$folder/run/skep-proxy"
mount --rbind "$folder/run" /run
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
hostname "$name"
echo "127.0.0.1 localhost $name" >/etc/hosts

# apt has no sources, and knows only the packages that Skep needs.
for part in /var/lib/dpkg /var/lib/apt /var/cache/apt /etc/apt; do mount -t tmpfs -o mode=755 tmpfs $part; done
mkdir -p /var/lib/dpkg/info /var/lib/dpkg/updates /var/lib/apt/lists/partial /var/cache/apt/archives/partial \
  /etc/apt/apt.conf.d /etc/apt/preferences.d /etc/apt/sources.list.d
for package in "$@"; do
  printf 'Package: %s\nStatus: install ok installed\nVersion: 99\nArchitecture: all\nMaintainer: -\nDescription: -\n\n' "$package"
  touch "/var/lib/dpkg/info/$package.list"
done >/var/lib/dpkg/status
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/fast
if [ ! -e "$folder/booted" ]; then
  rm -rf /usr/sbin/policy-rc.d /usr/bin/systemctl /etc/skep /var/lib/skep /usr/local/bin/skep
  useradd --no-user-group --home-dir / --password "$(openssl passwd -5 open-sesame)" admin
  touch "$folder/booted"
fi

cat >/usr/bin/systemctl <<END
#!/bin/sh
pid=\$(cat $folder/pid 2>/dev/null)
runs() { grep -qs '^State:.[^Z]' "/proc/\${pid:-none}/status"; }
case " \$* " in
  *" is-enabled "*) echo enabled; exit ;;
  *" reboot "*) touch /run/rebooting; exit ;;
  *" is-system-running "*) if [ -e /run/rebooting ]; then echo stopping; exit 1; fi; echo running; exit ;;
  *" halt-skepd "*) if runs; then kill "\$pid"; fi; while runs; do sleep 0.1; done; exit ;;
  *" start "*) if runs; then exit; fi ;;
  *" restart "*) if runs; then kill "\$pid"; fi; while runs; do sleep 0.1; done ;;
  *) exit ;;
esac
# All tests share this machine's load and disk. Older versions do not have the flag.
ignored=
if skepd --help 2>&1 </dev/null | grep -q ignore-problem; then
  ignored="--ignore-problem=node-load --ignore-problem=disk-use --ignore-problem=disk-filling"
fi
setsid skepd -H unix:///var/run/skep.sock -H unix://$folder/s.sock --data-root $folder/d --exec-root $folder/x \\
  --pidfile $folder/pid --cgroup-parent $cgroup \$ignored </dev/null >>$folder/daemon.log 2>&1 &
until [ "\$(cat $folder/pid 2>/dev/null)" = \$! ] || ! kill -0 \$!; do sleep 0.1; done
END
chmod 755 /usr/bin/systemctl

echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
cp "$key" /etc/ssh/test_keys
chmod 644 /etc/ssh/test_keys
cat >/etc/ssh/sshd_config <<END
ListenAddress $address
HostKey ${key%.pub}
AuthorizedKeysFile /etc/ssh/test_keys
AuthenticationMethods publickey
KexAlgorithms curve25519-sha256
StrictModes no
SetEnv HOME=$folder
Match User skep-user
  AuthorizedKeysFile .ssh/authorized_keys
END
exec /usr/sbin/sshd -D
