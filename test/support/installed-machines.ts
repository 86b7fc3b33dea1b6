import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../src/base/command.ts";
import { cachedFolder } from "./cache-folder.ts";
import { bootedImage, type DebianRelease } from "./machine-image.ts";
import { type MachineImage, payloadBytes } from "./machine-process.ts";
import { createMachines, type MachineNetwork } from "./machines.ts";
import { npmEnvironment } from "./npm-environment.ts";
import { savedMachine } from "./saved-machine.ts";
import { projectRoot } from "./test-daemon.ts";
import { buildTestImage, type TestImageOptions } from "./test-image.ts";
import { webImage } from "./web-image.ts";

const packageTimeoutMs = 250_000;
const installTimeoutMs = 900_000;

/** What the package is made of. */
const packageSources = [
  ...["dist/skep/skep.cjs", "dist/skep/skepd.cjs", "package.json", "package-lock.json"],
  ...["dist/skep/layer-thread-main.cjs", "scripts/make-package.mjs", "packaging/skepd.service"],
  ...["control", "postinst", "prerm", "postrm", "haproxy-is-used"].map(
    (name) => `packaging/debian/${name}`,
  ),
];

/** Waits for the daemon's API. Repeating `skep version` would take the processor from the starting daemon. */
export const awaitDaemon =
  "until curl -sf --unix-socket /var/run/skep.sock http://skep/_ping; do sleep 2; done";

/** As a user installs it. The daemon's state that is of one machine only goes, for several will go on from here. */
const install = `set -e
mkdir -p /media/payload
mount -o ro /dev/vdb /media/payload
apt-get install -y /media/payload/skep.deb
${awaitDaemon}
for image in /media/payload/*.tar; do skep image load -i "$image"; done
systemctl stop skepd
rm /var/lib/skep/engine-id
umount /media/payload
blockdev --flushbufs /dev/vdb`;

/**
 * Machines on which our package was installed as a user would do it, and its service runs. They have the images that
 * README.md names, with a small web server in them, because no registry can be reached from there.
 */
export async function createInstalledMachines(
  releases: readonly DebianRelease[],
): Promise<MachineNetwork> {
  const { images, payload } = await installedImages(releases);
  const network = await createMachines(images, payload);
  const start = `systemctl start skepd; ${awaitDaemon}`;
  try {
    await Promise.all(network.machines.map((machine) => machine.run(start)));
  } catch (error) {
    await network.destroy();
    throw error;
  }
  return network;
}

/**
 * What such machines start from, made where it is not in the cache: an image for each of the releases, which differ.
 */
export async function installedImages(
  releases: readonly DebianRelease[],
): Promise<{ images: readonly MachineImage[]; payload: string }> {
  const images = [webImageAs("nginx:1.27", "1.27"), webImageAs("nginx:1.28", "1.28")];
  const sources = packageSources.map((path) => readFileSync(join(projectRoot, path), "utf8"));
  const inputs = [install, JSON.stringify(images), ...sources];
  const folder = await cachedFolder("payload", inputs, (draft) => makePayload(draft, images));
  const payload = join(folder, "disk");
  return {
    images: await Promise.all(releases.map((release) => installedImage(release, payload))),
    payload,
  };
}

async function installedImage(release: DebianRelease, payload: string): Promise<MachineImage> {
  return await savedMachine(await bootedImage(release), {
    kind: `${release}-installed`,
    inputs: [payload],
    payload,
    async prepare(machine) {
      const { exitCode, stdout, stderr } = await machine.exec(install, installTimeoutMs);
      if (exitCode !== 0) throw new Error(`the package on ${release}: ${stdout}\n${stderr}`);
    },
  });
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
