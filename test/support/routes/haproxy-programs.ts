import { readdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { debianMirror } from "../machines/machine-image.ts";
import { cachedFolder } from "../programs/cache-folder.ts";

const installTimeoutMs = 600_000;

/** Those of Debian 12 and 13. */
export const haproxyVersions = ["2.6", "3.0"] as const;
export type HaproxyVersion = (typeof haproxyVersions)[number];

/** The words that start this version. Debian 13's program runs by that release's own loader and libraries. */
export async function haproxyCommand(version: HaproxyVersion): Promise<string[]> {
  if (version === "2.6") return ["/usr/sbin/haproxy"];
  const args = ["--variant=extract", "--include=haproxy", "trixie"];
  const root = await cachedFolder("haproxy", args, async (folder) => {
    const contained = "--pdeathsig KILL unshare --mount --pid --fork --kill-child mmdebstrap";
    await runCommand("setpriv", [...contained.split(" "), ...args, folder, await debianMirror()], {
      timeoutMs: installTimeoutMs,
    });
  });
  const libraries = entryOf(join(root, "usr/lib"), /-linux-gnu$/);
  const loader = entryOf(libraries, /^ld-linux/);
  return [loader, "--library-path", libraries, join(root, "usr/sbin/haproxy")];
}

function entryOf(folder: string, name: RegExp): string {
  const entry = readdirSync(folder).find((one) => name.test(one));
  return join(folder, must(entry, `${name} in ${folder}`));
}
