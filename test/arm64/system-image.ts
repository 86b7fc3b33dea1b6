import { runCommand } from "../../src/base/command.ts";
import { debianMirror } from "../support/machines/machine-image.ts";
import { cachedFolder } from "../support/programs/cache-folder.ts";

/** The kernel has pages of 16 KiB, as on a Raspberry Pi 5, which programs that assume 4 KiB do not survive. */
const packages = `base-files base-passwd bash dash coreutils diffutils findutils grep sed tar dpkg libc-bin
perl-base init-system-helpers hostname systemd systemd-sysv udev kmod apparmor busybox-static qemu-guest-agent
linux-image-arm64-16k libatomic1 libstdc++6 util-linux mount procps iproute2 nftables conntrack runc conmon haproxy rsync`;

// This machine cannot run the packages' own scripts, so they are only unpacked, and the initrd is made here.
const script = `set -euo pipefail
mmdebstrap --variant=extract --skip=check/qemu --arch=arm64 --include=${packages.replace(/\s+/g, ",")} trixie root "$1"
for name in passwd group; do cp root/usr/share/base-passwd/$name.master root/etc/$name; done
printf '%032d\\n' 1 >root/etc/machine-id
echo arm >root/etc/hostname
echo '127.0.0.1 localhost arm' >root/etc/hosts
echo 'nameserver 127.0.0.1' >root/etc/resolv.conf
for unit in systemd-hwdb-update serial-getty@ttyAMA0; do ln -s /dev/null root/etc/systemd/system/$unit.service; done
version=$(ls root/usr/lib/modules)
depmod -b root "$version"
cp "root/boot/vmlinuz-$version" vmlinuz
cp root/usr/bin/busybox busybox

mkdir -p start/dev start/new
cp busybox start
echo '#!/busybox sh' >start/init
for module in $(modprobe -d "$PWD/root" -S "$version" --show-depends -a virtio_pci virtio_blk crc32c_generic ext4 |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
  name=$(basename "$module" .xz)
  xz -dcf "$module" >"start/$name"
  echo "/busybox insmod /$name" >>start/init
done
echo '/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /new
exec /busybox switch_root /new /usr/lib/systemd/systemd' >>start/init
chmod +x start/init
(cd start && find . | busybox cpio -o -H newc) >initrd
mke2fs -q -t ext4 -d root disk 12G
rm -rf root start`;

/** The cached folder with Debian 13 for arm64: the files vmlinuz, initrd, disk and busybox. */
export function systemImage(): Promise<string> {
  return cachedFolder("arm64-system", [script], async (cwd) => {
    const args = ["-c", script, "bash", await debianMirror()];
    await runCommand("bash", args, { cwd, timeoutMs: 1_200_000 });
  });
}
