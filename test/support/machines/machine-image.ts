import { copyFileSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { cachedFolder } from "../programs/cache-folder.ts";
import type { MachineImage } from "./machine-process.ts";
import { savedMachine } from "./saved-machine.ts";

export const debianReleases = ["bookworm", "trixie"] as const;
export type DebianRelease = (typeof debianReleases)[number];

const installTimeoutMs = 1_200_000;
const bootTimeoutMs = 600_000;

/** The packages of a typical server with ssh, and those of Skep's dependencies that would be slow to install. */
const packages =
  `systemd systemd-sysv dbus udev kmod procps iproute2 iputils-ping curl nftables iptables
apparmor ca-certificates bash-completion qemu-guest-agent linux-image-cloud-amd64 openssh-server sudo
wireguard-go restic`.split(/\s+/);

/** The programs that tests run alongside Skep. Debian 13 has a separate package for the docker CLI. */
const furtherPackages = {
  bookworm: ["docker.io", "ufw"],
  trixie: ["docker-cli", "firewalld"],
} as const;

/** No mirror can be reached from a machine, so it gets a source on its disk, with the other dependencies of Skep. */
const addSource = `set -e
mkdir -p "$1/srv/packages/partial"
cd "$1/srv/packages"
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install -y --download-only -o Dir::Cache::archives="$PWD" \\
  runc conmon conntrack tini haproxy wireguard-tools rsync libatomic1
for file in *.deb; do
  name=$(dpkg-deb -f "$file" Package).deb
  mv "$file" "$name"
  dpkg-deb -f "$name"
  printf 'Filename: ./%s\\nSize: %s\\nSHA256: %s\\n\\n' "$name" "$(stat -c %s "$name")" "$(sha256sum "$name" | cut -c -64)"
done >Packages`;

/** The systemd unit that shows a login prompt on the console. */
export const loginUnit = "serial-getty@ttyS0.service";

/**
 * This script runs once in the new root folder. It disables firewalls, Docker and sshd, which tests start on demand. To save
 * processor time, it also disables timers, the login prompt and the logging of each command. A console that is opened
 * later logs in as root.
 */
const configure = `set -e
echo localhost >/etc/hostname
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list
for unit in docker.service docker.socket containerd.service firewalld.service ssh.service; do
  systemctl disable $unit || true # each machine has some of them
done
systemctl enable systemd-networkd.service
systemctl mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer fstrim.timer \\
  e2scrub_all.timer logrotate.timer systemd-networkd-wait-online.service ${loginUnit}
cd /etc/systemd/system
mkdir -p ${loginUnit}.d qemu-guest-agent.service.d
printf '[Service]\\nExecStart=\\nExecStart=-/sbin/agetty --autologin root --noclear %%I linux\\n' >${loginUnit}.d/autologin.conf
printf '[Service]\\nLogLevelMax=notice\\n' >qemu-guest-agent.service.d/quiet.conf`;

/** Returns the cached image of a freshly booted stock machine. Creating a missing image takes minutes. */
export async function bootedImage(release: DebianRelease): Promise<MachineImage> {
  const system = await systemFolder(release);
  const image = {
    kernel: join(system, "vmlinuz"),
    initrd: join(system, "initrd"),
    disk: join(system, "disk.qcow2"),
  };
  return await savedMachine(image, {
    kind: `${release}-booted`,
    inputs: [],
    async prepare(machine) {
      await machine.exec("systemctl is-system-running --wait; udevadm settle", bootTimeoutMs);
    },
  });
}

/** The cached folder with the kernel and the disk of a release. */
export function systemFolder(release: DebianRelease): Promise<string> {
  const recipe = [release, configure, addSource, ...packages, ...furtherPackages[release]];
  return cachedFolder(`${release}-system`, recipe, (to) => makeSystem(release, to));
}

async function makeSystem(release: DebianRelease, folder: string): Promise<void> {
  const root = join(folder, "root");
  const timeoutMs = installTimeoutMs;
  const options = [
    "--variant=minbase",
    `--customize-hook=${addSource}`,
    `--include=${[...packages, ...furtherPackages[release]].join(",")}`,
  ];
  // The image does not need to survive a power failure.
  const fast = "--dpkgopt=force-unsafe-io";
  // The installation runs in separate namespaces that end with this process, so it leaves no mounts in a folder that is
  // removed later.
  const contained = "--pdeathsig KILL unshare --mount --pid --fork --kill-child mmdebstrap";
  const args = [...contained.split(" "), ...options, fast, release, root, await debianMirror()];
  await runCommand("setpriv", args, { timeoutMs });
  await runCommand("chroot", [root, "bash", "-c", configure]);
  for (const name of ["vmlinuz", "initrd.img"]) {
    const file = readdirSync(join(root, "boot")).find((entry) => entry.startsWith(`${name}-`));
    if (file === undefined) throw new Error(`${release}: /boot has no ${name}`);
    copyFileSync(join(root, "boot", file), join(folder, name.replace(".img", "")));
  }
  const disk = join(folder, "disk.raw");
  await runCommand("truncate", ["-s", "6G", disk]);
  await runCommand("mke2fs", ["-q", "-t", "ext4", "-d", root, disk], { timeoutMs });
  await runCommand("qemu-img", ["convert", "-O", "qcow2", disk, join(folder, "disk.qcow2")], {
    timeoutMs,
  });
  rmSync(root, { recursive: true });
  rmSync(disk);
}

/** The package sources of the host that runs the tests. */
export async function debianMirror(): Promise<string> {
  const format = ["--format", "$(REPO_URI)", "Created-By: Packages"];
  const { stdout } = await runCommand("apt-get", ["indextargets", ...format]);
  const mirror = stdout.split("\n").find((uri) => /\/debian\/?$/.test(uri));
  if (mirror === undefined) throw new Error("apt on this machine has no source of Debian packages");
  return mirror;
}
