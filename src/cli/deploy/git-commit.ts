import { execFile } from "node:child_process";

const timeoutMs = 5_000;

/** The commit of a folder, with "-dirty" if tracked files in it differ. It is "" without git or a repository. */
export function gitCommitOf(folder: string): Promise<string> {
  const status = [
    "status",
    "--porcelain=v2",
    "--branch",
    "--no-ahead-behind",
    "--untracked-files=no",
  ];
  const args = ["--no-optional-locks", ...status, "--", "."];
  return new Promise((resolve) => {
    execFile("git", args, { cwd: folder, timeout: timeoutMs }, (_error, output) => {
      const commit = /^# branch\.oid ([0-9a-f]+)$/m.exec(output)?.[1] ?? "";
      resolve(commit !== "" && /^[^#\n]/m.test(output) ? `${commit}-dirty` : commit);
    });
  });
}
