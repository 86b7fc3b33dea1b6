import { execFileSync } from "node:child_process";
import { dirname, resolve } from "node:path";

/** Past either limit, git counts as absent. */
const limits = { timeout: 60_000, maxBuffer: 64 * 2 ** 20 };

/** Tells which absolute paths git ignores. Undefined without git, and in a project that is ignored as a whole. */
export function gitIgnored(folder: string): ((path: string) => boolean) | undefined {
  const git = (cwd: string, ...args: string[]) =>
    execFileSync("git", args, {
      ...limits,
      cwd,
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    });
  try {
    const top = resolve(folder, git(folder, "rev-parse", "--show-cdup").trim());
    const list = git(
      top,
      "ls-files",
      "-z",
      "--others",
      "--ignored",
      "--exclude-standard",
      "--directory",
    );
    const paths = new Set(
      list
        .split("\0")
        .filter(Boolean)
        .map((name) => resolve(top, name)),
    );
    const isIgnored = (path: string): boolean =>
      paths.has(path) || (path !== dirname(path) && isIgnored(dirname(path)));
    return isIgnored(folder) ? undefined : isIgnored;
  } catch {
    return undefined;
  }
}
