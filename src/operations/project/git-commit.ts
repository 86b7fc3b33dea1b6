import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import type { CheckoutFactsJson, ProjectPlaceJson } from "../../api/wire/release.ts";

/** The git history of the local HEAD, and its relation to the deployed commit. */
export interface Lineage {
  /** The commit time of HEAD, in Unix seconds. */
  readonly time: number;
  readonly ancestors: readonly string[];
  readonly position: CheckoutFactsJson["Lineage"];
}

/** How many ancestors a release records. A shallow clone that is further behind compares commit times instead. */
const ancestorsMax = 50;
const timeoutMs = 5_000;
/** The API's limit. Longer paths are truncated at the front. */
const pathLengthMax = 256;

/** The commit of a folder, with "-dirty" if tracked files in it differ. It is "" without git or a repository. */
export async function gitCommitOf(folder: string): Promise<string> {
  const flags = ["--porcelain=v2", "--branch", "--no-ahead-behind", "--untracked-files=no"];
  const output = await git(folder, "status", ...flags, "--", ".");
  const commit = /^# branch\.oid ([0-9a-f]+)$/m.exec(output)?.[1] ?? "";
  const hasChangedFiles = /^[^#\n]/m.test(output); // Header lines start with "#".
  return commit !== "" && hasChangedFiles ? `${commit}-dirty` : commit;
}

/** Changes with the commit of a folder, and with each edit of its tracked files. It is constant outside of git. */
export async function checkoutDigest(folder: string): Promise<string> {
  const outputs = await Promise.all([
    git(folder, "rev-parse", "HEAD"),
    git(folder, "diff", "--no-ext-diff", "--no-textconv", "HEAD", "--", "."),
  ]);
  return createHash("sha256").update(outputs.join("\n")).digest("hex");
}

/**
 * Identifies a project folder and its repository, by hashes of the root commit and the remote's name. Either may be
 * missing: a shallow clone lacks the root commit, and a new repository has no remote.
 */
export async function identifyProjectFolder(folder: string): Promise<ProjectPlaceJson> {
  const [revParse, root, remote] = await Promise.all([
    git(folder, "rev-parse", "--is-shallow-repository", "--show-prefix"),
    git(folder, "rev-list", "--max-parents=0", "--first-parent", "HEAD"),
    git(folder, "config", "--get", "remote.origin.url"),
  ]);
  const [isShallow, prefix = ""] = revParse.split("\n");
  // Use only the repository name. The rest of the URL differs between ssh and HTTPS, and may contain a token.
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

/** Determines how the folder's HEAD relates to the deployed commit. */
export async function lineageOf(folder: string, runningCommit: string): Promise<Lineage> {
  const [deployed = ""] = /^[0-9a-f]{40,64}/.exec(runningCommit) ?? [];
  const [list, object, isShallow, mergeBase] = await Promise.all([
    git(folder, "rev-list", `--max-count=${ancestorsMax}`, "HEAD", "--"),
    // In a shallow clone, only the raw commit object lists the parents.
    git(folder, "cat-file", "commit", "HEAD"),
    git(folder, "rev-parse", "--is-shallow-repository"),
    deployed && git(folder, "merge-base", "HEAD", deployed),
  ]);
  const [head = "", ...earlier] = list.split("\n");
  const [headers = ""] = object.split("\n\n");
  const parents = headers.match(/(?<=^parent )\w+/gm) ?? [];
  return {
    time: Number(/^committer .* (\d{1,12}) \S+$/m.exec(headers)?.[1] ?? 0),
    ancestors: [...new Set([...parents, ...earlier])].map((hash) => hash.slice(0, 12)),
    position:
      positionOf(head, deployed, mergeBase) ?? (isShallow === "false" ? "diverged" : "unknown"),
  };
}

function positionOf(head: string, deployed: string, mergeBase: string) {
  if (mergeBase === "") return undefined;
  if (mergeBase === deployed) return "ahead";
  return mergeBase === head ? "behind" : undefined;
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
