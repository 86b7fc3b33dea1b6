import { spawnSync } from "node:child_process";
import { dirname, relative, resolve } from "node:path";
import { isBelow } from "../schema/project-paths.ts";

/** Past either limit, git counts as absent. */
const limits = { timeout: 60_000, maxBuffer: 64 * 2 ** 20 };

/** Tells which absolute paths git ignores. Undefined without git, and in a project that is ignored as a whole. */
export function gitIgnored(folder: string): ((path: string) => boolean) | undefined {
  const top = gitTopOf(folder);
  if (top === undefined) return undefined;
  const args = ["ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"];
  const { error, status, stdout } = git(top, args);
  if (error || status !== 0) return undefined;
  const names = stdout.split("\0").filter(Boolean);
  const paths = new Set(names.map((name) => resolve(top, name)));
  const isIgnored = (path: string): boolean =>
    paths.has(path) || (path !== dirname(path) && isIgnored(dirname(path)));
  return isIgnored(folder) ? undefined : isIgnored;
}

/** Those of these absolute paths that git would ignore if they existed. The path of a folder ends with "/". */
export function gitWouldIgnore(top: string, paths: readonly string[]): Set<string> {
  const inside = paths.filter((path) => isBelow(path, top));
  if (inside.length === 0) return new Set();
  const asked = new Map(inside.map((path) => [`./${path.slice(top.length + 1)}`, path]));
  const input = [...asked.keys()].join("\0");
  const { stdout } = git(top, ["check-ignore", "--no-index", "-z", "--stdin"], input);
  return new Set((stdout ?? "").split("\0").flatMap((name) => asked.get(name) ?? []));
}

/** The top of the repository in which a folder lies. */
export function gitTopOf(cwd: string): string | undefined {
  const { status, stdout } = git(cwd, ["rev-parse", "--show-cdup"]);
  return status === 0 ? resolve(cwd, stdout.trim()) : undefined;
}

/** Whether `folder` is in a repository that has nothing at a path, as for a folder with only ignored files. */
export function gitCannotBring(folder: string, path: string): boolean {
  const cwd = gitTopOf(folder);
  if (cwd === undefined) return false;
  if (!isBelow(path, cwd) || gitWouldIgnore(cwd, [path, `${path}/`]).size > 0) return true;
  // What a commit has deleted is missing by mistake.
  const args = ["--literal-pathspecs", "rev-list", "-1", "HEAD", "--", relative(cwd, path)];
  const { status, stdout } = git(cwd, args);
  return status === 0 && stdout === "";
}

/** Whether the repository around `cwd` has this file. */
export function gitTracks(cwd: string, path: string): boolean {
  const args = ["--literal-pathspecs", "ls-files", "--error-unmatch", "--", relative(cwd, path)];
  return git(cwd, args).status === 0;
}

function git(cwd: string, args: readonly string[], input = "") {
  return spawnSync("git", args, { ...limits, cwd, encoding: "utf8", input });
}
