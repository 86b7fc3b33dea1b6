import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../src/base/command.ts";
import { TestCluster } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { cachedFolder, idOfCached } from "../support/programs/cache-folder.ts";
import { baseTag, debianBase, shopFolder, shopParts } from "./debian-base.ts";

const timeoutMs = 600_000;

/** The images as the example's README builds them, and a second version of the web application. */
const builds = [
  ...shopParts.map((part) => ({ tag: `shop-${part}:1`, part, flags: [] })),
  { tag: "shop-web:2", part: "web", flags: ["--build-arg", "VERSION=2"] },
];

/** Gives each daemon the base image, shop-db:1, shop-redis:1, shop-web:1 and shop-web:2, which are built once and cached. */
export async function loadShopImages(daemons: readonly TestDaemon[]): Promise<void> {
  const archive = await shopArchive();
  await Promise.all(daemons.map((daemon) => slowly(daemon, "load", "-i", archive)));
}

/** The first call takes minutes, so tests make it before they start daemons, which would only idle meanwhile. */
export async function shopArchive(): Promise<string> {
  const inputs = [idOfCached(await debianBase()), baseTag, JSON.stringify(builds), ...sources()];
  const folder = await cachedFolder("shop-images", inputs, async (draft) => {
    const builder = await TestCluster.create({ managers: 0, spares: 1 });
    try {
      for (const daemon of builder.spares) {
        await importBase(daemon);
        for (const { tag, part, flags } of builds) {
          await slowly(daemon, "build", "-t", tag, ...flags, join(shopFolder, part));
        }
        const tags = [baseTag, ...builds.map(({ tag }) => tag)];
        await slowly(daemon, "save", "-o", join(draft, "images.tar"), ...tags);
      }
    } finally {
      await builder.destroy();
    }
  });
  return join(folder, "images.tar");
}

/** Gives a daemon the stand-in for the image that the Dockerfiles start from. */
export async function importBase(daemon: TestDaemon): Promise<void> {
  await importRoot(daemon, await debianBase());
}

/** The same with `root.tar` of another folder. */
export async function importRoot(daemon: TestDaemon, folder: string): Promise<void> {
  const path = "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  await slowly(daemon, "import", "--change", path, join(folder, "root.tar"), baseTag);
}

function sources(): string[] {
  return shopParts
    .flatMap((part) =>
      readdirSync(join(shopFolder, part), { recursive: true, withFileTypes: true }),
    )
    .filter((entry) => entry.isFile())
    .map((entry) => `${entry.name}\n${readFileSync(join(entry.parentPath, entry.name), "utf8")}`)
    .sort();
}

/** Runs a command of skep that may take minutes on a busy machine. */
export async function slowly(daemon: TestDaemon, ...args: string[]): Promise<void> {
  await runCommand(join(daemon.build, "bin/skep"), ["-H", `unix://${daemon.socket}`, ...args], {
    timeoutMs,
  });
}
