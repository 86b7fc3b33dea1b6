import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { spawn } from "../../base/spawn.ts";
import { thawCgroup, thawWord } from "./freeze-cgroup.ts";

// Arguments: the timeout in seconds, the record file, then (value, freezer file) pairs. Thaws the cgroups unless it
// reads "thawed" on stdin. If the daemon dies, stdin closes; if it hangs, the timeout fires.
const script = `
trap '' HUP INT TERM PIPE
word=$(timeout -s KILL "$1" head -n 1)
record=$2
shift 2
[ "$word" = thawed ] || while [ $# -gt 0 ]; do echo "$1" > "$2"; shift 2; done
rm -f "$record"
`;

/** A process that thaws cgroups if the daemon does not. */
export interface ThawGuard {
  /** Stops the guard. If `areThawed` is false, the guard first tries to thaw the cgroups. */
  dismiss(areThawed: boolean): Promise<void>;
}

/**
 * Starts a guard for the cgroups with these freezer files. They are also written to `record`, for the case that the
 * guard is killed together with the daemon.
 */
export async function startThawGuard(
  files: readonly string[],
  record: string,
  limitMs: number,
): Promise<ThawGuard> {
  await writeFile(record, files.join("\n"));
  const pairs = files.flatMap((file) => [thawWord(file), file]);
  const args = ["-c", script, "skep-thaw-guard", String(limitMs / 1000), record, ...pairs];
  const child = spawn("/bin/sh", args, { detached: true, stdio: ["pipe", "ignore", "ignore"] });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  child.stdin?.on("error", () => {}); // The guard has already timed out and exited.
  try {
    await once(child, "spawn");
  } catch (error) {
    await rm(record, { force: true });
    throw error;
  }
  return {
    async dismiss(areThawed) {
      child.stdin.end(areThawed ? "thawed\n" : "");
      await exited;
      if (areThawed) await rm(record, { force: true });
    },
  };
}

/** Thaws what an earlier daemon and its guard have left frozen. */
export async function thawRecorded(record: string): Promise<void> {
  const text = await readFile(record, "utf8").catch(() => "");
  for (const file of text.split("\n")) if (file !== "") await thawCgroup(file);
  await rm(record, { force: true });
}
