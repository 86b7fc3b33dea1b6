import { linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { previousVersion } from "../../../src/base/version.ts";
import { projectRoot } from "../cluster/test-daemon.ts";
import { cachedFolder } from "../programs/cache-folder.ts";
import { npmEnvironment } from "../programs/npm-environment.ts";
import { releasedFolder } from "../testdata.ts";

/** The commits of released versions. */
export const releases = {
  "0.1.0": "5997d44",
  "0.2.0": "9787e61",
  "0.3.0": "7687929",
  "0.4.0": "09fdd86e",
  "0.5.0": "cf816ad1",
  "0.6.0": "2afce078",
  "0.7.0": "763b1fcc",
  "0.8.0": "296f984fa",
} as const;

/** The Node in the Debian packages of 0.3.0 to 0.8.0. On Node 26, `exec` hangs in a daemon before 0.6.0. */
const releasedNodeVersion = "24.24.0";

/** The only release that may run beside this version. */
export const previousRelease = previousVersion;

/** The file with the recorded script of the previous release. */
export const previousScriptFile = join(releasedFolder, releases[previousRelease], "script.txt");

/**
 * The folder with a build of a released version, for `TestDaemon.build`. It is made from this repository's history,
 * with the npm packages of its own lock file, and kept in the cache of the tests.
 */
export async function releasedBuild(version: keyof typeof releases): Promise<string> {
  const commit = releases[version];
  // Each version is a kind of its own, so that the cache never removes a build that another test is running.
  return await cachedFolder(
    `skep-${version}`,
    [commit, process.arch, releasedNodeVersion],
    async (folder) => {
      const archive = join(folder, "sources.tar");
      const found = await tryCommand("git", ["-C", projectRoot, "archive", "-o", archive, commit]);
      if (found.exitCode !== 0) {
        throw new Error(
          `commit ${commit} is missing; run "git fetch --unshallow": ${found.stderr}`,
        );
      }
      await runCommand("tar", ["-C", folder, "-xf", archive]);
      rmSync(archive);
      const options = { env: npmEnvironment(), timeoutMs: 600_000 };
      await runCommand(join(projectRoot, "scripts/install-packages"), [folder], options);
      linkSync(await releasedNode(), join(folder, "node"));
      compileOnlyProduct(join(folder, "tsconfig.json"));
      await runCommand("npm", ["--prefix", folder, "run", "build"], options);
    },
  );
}

/** The Debian package of a released version, as its own script makes it, but without manual pages. */
export async function releasedPackage(version: keyof typeof releases): Promise<string> {
  const build = await releasedBuild(version);
  const name = `skep_${version}_${process.arch === "x64" ? "amd64" : process.arch}.deb`;
  const folder = await cachedFolder("package", [releases[version], name], async (draft) => {
    mkdirSync(join(build, "dist/scripts/manual"), { recursive: true });
    const noPages = '(await import("node:fs")).mkdirSync(process.argv[2], { recursive: true });';
    writeFileSync(join(build, "dist/scripts/manual/write-man-pages.js"), noPages);
    const options = { env: npmEnvironment(), timeoutMs: 600_000 };
    await runCommand(process.execPath, [join(build, "scripts/make-package.mjs")], options);
    renameSync(join(build, name), join(draft, name));
  });
  return join(folder, name);
}

async function releasedNode(): Promise<string> {
  const name = `node-linux-${process.arch}`;
  const folder = await cachedFolder("released-node", [name, releasedNodeVersion], async (draft) => {
    const args = [
      "--prefix",
      draft,
      "install",
      "--ignore-scripts",
      `${name}@${releasedNodeVersion}`,
    ];
    await runCommand("npm", args, { env: npmEnvironment(), timeoutMs: 600_000 });
  });
  return join(folder, "node_modules", name, "bin/node");
}

// Checking types and compiling the tests would take most of the build's time.
function compileOnlyProduct(file: string): void {
  const config = JSON.parse(readFileSync(file, "utf8"));
  const compilerOptions = { ...config.compilerOptions, noCheck: true };
  writeFileSync(file, JSON.stringify({ ...config, compilerOptions, include: ["src", "scripts"] }));
}
