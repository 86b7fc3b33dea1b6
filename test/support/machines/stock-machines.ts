import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { makeSshHome } from "../cluster/ssh-hosts.ts";
import { projectRoot } from "../cluster/test-daemon.ts";
import { buildTestImage, type TestImageOptions } from "../images/test-image.ts";
import { webImage } from "../images/web-image.ts";
import { cachedFolder } from "../programs/cache-folder.ts";
import { npmEnvironment } from "../programs/npm-environment.ts";
import { bootedImage, type DebianRelease } from "./machine-image.ts";
import { type MachineImage, payloadBytes } from "./machine-process.ts";
import { createMachines, type MachineNetwork } from "./machines.ts";

const packageTimeoutMs = 250_000;

/** What the package is made of. */
const packageSources = [
  ...["dist/skep/skep.cjs", "dist/skep/skepd.cjs", "package.json", "package-lock.json"],
  ...["dist/skep/layer-thread-main.cjs", "scripts/bundle-package.mjs", "packaging/skepd.service"],
  "dist/skep/archive-thread-main.cjs",
  "dist/skep/file-thread-main.cjs",
  "dist/skep/manifest-thread-main.cjs",
  "dist/skep/resolver-main.cjs",
  "dist/skep/search-thread-main.cjs",
  ...["control", "preinst", "postinst", "prerm", "postrm", "skepd", "haproxy-is-used"].map(
    (name) => `packaging/debian/${name}`,
  ),
];

/** Waits for the daemon's API. Repeating `skep version` would take the processor from the starting daemon. */
export const awaitDaemon =
  "until curl -sf --unix-socket /var/run/skep.sock http://skep/_ping; do sleep 2; done";

/** Each run of restic logs in. On an emulated processor, a systemd session and the default key exchange take seconds. */
const cheapLogins = "UsePAM no\nKexAlgorithms curve25519-sha256";

/**
 * Machines without Skep, on which the laptop can log in as root, or as admin with sudo. Their payload has the package,
 * and images with a small web server, because no registry can be reached from there.
 */
export async function createStockMachines(
  releases: readonly DebianRelease[],
): Promise<MachineNetwork> {
  const { images, payload } = await stockImages(releases);
  const network = await createMachines(images, payload);
  const ssh = join(network.laptopHome, ".ssh");
  try {
    makeSshHome(network.laptopHome, ["KexAlgorithms=curve25519-sha256"]);
    const openSsh = `set -e
      echo '${cheapLogins}' >/etc/ssh/sshd_config.d/cheap-logins.conf
      useradd --create-home --password '*' admin
      echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
      for home in /root /home/admin; do
        mkdir -p $home/.ssh
        echo '${readFileSync(join(ssh, "id_ed25519.pub"), "utf8")}' >$home/.ssh/authorized_keys
      done
      systemctl start ssh
      cat /etc/ssh/ssh_host_ed25519_key.pub`;
    const keys = network.machines.map(
      async (machine) => `${machine.ip} ${await machine.run(openSsh)}`,
    );
    writeFileSync(join(ssh, "known_hosts"), (await Promise.all(keys)).join(""));
  } catch (error) {
    await network.destroy();
    throw error;
  }
  return network;
}

/** What such machines start from, made where it is not in the cache: an image for each of the releases, which differ. */
async function stockImages(
  releases: readonly DebianRelease[],
): Promise<{ images: readonly MachineImage[]; payload: string }> {
  const images = [webImageAs("nginx:1.27", "1.27"), webImageAs("nginx:1.28", "1.28")];
  const sources = packageSources.map((path) => readFileSync(join(projectRoot, path), "utf8"));
  const inputs = [JSON.stringify(images), ...sources];
  const folder = await cachedFolder("payload", inputs, (draft) => makePayload(draft, images));
  return { images: await Promise.all(releases.map(bootedImage)), payload: join(folder, "disk") };
}

async function makePayload(folder: string, images: readonly TestImageOptions[]): Promise<void> {
  const files = join(folder, "files");
  mkdirSync(files);
  const maker = join(projectRoot, "scripts/make-package.mjs");
  const options = { env: npmEnvironment(), timeoutMs: packageTimeoutMs };
  const { stdout } = await runCommand(process.execPath, [maker], options);
  await runCommand("cp", [stdout.trim(), join(files, "skep.deb")]);
  for (const image of images) {
    writeFileSync(join(files, `${image.tag}.tar`), await buildTestImage(image));
  }
  const disk = join(folder, "disk");
  await runCommand("truncate", ["-s", String(payloadBytes), disk]);
  await runCommand("mke2fs", ["-q", "-t", "ext4", "-d", files, disk]);
}

function webImageAs(tag: string, version: string): TestImageOptions {
  const { healthcheck: _, ...image } = webImage(version);
  return { ...image, tag };
}
