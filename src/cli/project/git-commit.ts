import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import type { ProjectPlaceJson } from "../../api/wire/release.ts";
import type { Lineage } from "../../project/undoing/commits.ts";

/** A shallow clone that is further behind finds that out by the times. */
const ancestorsMax = 50;
const timeoutMs = 5_000;
/** The API takes no longer path, so only its end is recorded. */
const pathLengthMax = 256;

/** The commit of a folder, with "-dirty" if tracked files in it differ. It is "" without git or a repository. */
export async function gitCommitOf(folder: string): Promise<string> {
  const flags = ["--porcelain=v2", "--branch", "--no-ahead-behind", "--untracked-files=no"];
  const output = await git(folder, "status", ...flags, "--", ".");
  const commit = /^# branch\.oid ([0-9a-f]+)$/m.exec(output)?.[1] ?? "";
  return commit !== "" && /^[^#\n]/m.test(output) ? `${commit}-dirty` : commit;
}

/** Where a folder is. A shallow clone, as in CI, does not know its first commit, and a new repository has no remote. */
export async function placeOf(folder: string): Promise<ProjectPlaceJson> {
  const [facts, root, remote] = await Promise.all([
    git(folder, "rev-parse", "--is-shallow-repository", "--show-prefix"),
    git(folder, "rev-list", "--max-parents=0", "--first-parent", "HEAD"),
    git(folder, "config", "--get", "remote.origin.url"),
  ]);
  const [isShallow, prefix = ""] = facts.split("\n");
  // The rest of the address differs between ssh and HTTPS, and may have a token.
  const name =
    remote
      .replace(/(\/?\.git)?\/?$/, "")
      .split(/[/:]/)
      .at(-1) ?? "";
  const marks = Object.entries({
    root: isShallow === "false" ? root : "",
    remote: name.toLowerCase(),
  });
  return {
    Folder: folder.slice(-pathLengthMax),
    RepositoryMarks: marks.flatMap(([kind, text]) =>
      text === "" ? [] : `${kind}:${createHash("sha256").update(text).digest("hex").slice(0, 16)}`,
    ),
    FolderInRepository: prefix.slice(-pathLengthMax),
  };
}

/** How the commit of a folder relates to the one that runs. */
export async function lineageOf(folder: string, runningCommit: string): Promise<Lineage> {
  const [other = ""] = /^[0-9a-f]{40,64}/.exec(runningCommit) ?? [];
  const [list, object, isShallow, common] = await Promise.all([
    git(folder, "rev-list", `--max-count=${ancestorsMax}`, "HEAD", "--"),
    // Only the object itself names the parents in a shallow clone.
    git(folder, "cat-file", "commit", "HEAD"),
    git(folder, "rev-parse", "--is-shallow-repository"),
    other && git(folder, "merge-base", "HEAD", other),
  ]);
  const [[head = "", ...earlier], [headers = ""]] = [list.split("\n"), object.split("\n\n")];
  const parents = headers.match(/(?<=^parent )\w+/gm) ?? [];
  return {
    head,
    time: Number(/^committer .* (\d{1,12}) \S+$/m.exec(headers)?.[1] ?? 0),
    ancestors: [...new Set([...parents, ...earlier])].map((one) => one.slice(0, 12)),
    isShallow: isShallow === "true",
    running: common === other ? "before" : common === head ? "after" : "apart",
  };
}

// Resolves with "" if it fails.
function git(cwd: string, ...args: string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(
      "git",
      ["--no-optional-locks", ...args],
      { cwd, timeout: timeoutMs },
      (_error, output) => resolve(output.trimEnd()),
    );
  });
}
