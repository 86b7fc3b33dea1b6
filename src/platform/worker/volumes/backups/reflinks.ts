import { relative } from "node:path";
import { newRecordsFile } from "../rsync/listing.ts";
import { runScript } from "../rsync/run-script.ts";
import type { BackupSource } from "./backup-job.ts";
import { foldersIn } from "./scratch.ts";
import { largestFile } from "./survey.ts";

// Before Linux 5.18, a reflink cannot cross mounts. These scripts therefore see the folder of all volumes, and cannot
// follow symlinks instead. $1 is the volume's data within it, and $2 the copy.

const probeScript = `
cd "$1"
xargs -0r -I {} cp -P -R --reflink=always -T -- {} "/data/$2.probe" < /work/${largestFile} || failed=1
rm -rf "/data/$2.probe"
[ -z "$failed" ]
`;

// rsync copies whatever could not be cloned, and corrects the attributes.
const cloneRecords = `cut -z -d ' ' -f 2- | xargs -0r cp --archive --reflink=always --remove-destination --parents -t "/data/$2" -- 2> /dev/null || :`;

const lastScript = `
cd "$1"
sed -z '/^:/d' /work/${newRecordsFile} | ${cloneRecords}
`;

/** rsync matches each file against each pattern. */
const exclusionsMax = 500;

// A file that is being written would be outdated at once, and cloning it blocks its writer. So it is left to the last
// pass. If it has 1 MB or more, it is also hidden from rsync, which would read all of it.
const liveScript = `
cd "$1"
sed -zE '/^:/d; /^[^ ]*:recent /d' /work/${newRecordsFile} | ${cloneRecords}
sed -zEn 's/^([0-9]{7,})[^ ]*:recent [.]/\\1 /p' /work/${newRecordsFile} | sort -znr -S 8M | head -zn ${exclusionsMax} |
  cut -z -d ' ' -f 2- | sed -zE '/[\\n\\r]/d; /[*?[]/s/[*?[\\\\]/\\\\&/g' | tr '\\0' '\\n' > /work/excluded
`;

/** Whether the files of a surveyed volume can be cloned into its scratch folder. `root` holds both. */
export function canClone(
  source: BackupSource,
  root: string,
  signal: AbortSignal,
): Promise<boolean> {
  return run(probeScript, source, root, signal).then(
    () => true,
    () => {
      signal.throwIfAborted();
      return false;
    },
  );
}

/** Clones the files that a pass has just listed as changed. Returns the arguments that its rsync needs. */
export async function cloneChanges(
  source: BackupSource,
  { root, isLive, signal }: { root: string; isLive: boolean; signal: AbortSignal },
): Promise<string[]> {
  await run(isLive ? liveScript : lastScript, source, root, signal);
  return isLive ? ["--exclude-from=/work/excluded"] : [];
}

function run(
  script: string,
  { dataPath, folder }: BackupSource,
  root: string,
  signal: AbortSignal,
): Promise<string> {
  const { to, workFolder } = foldersIn(folder);
  const args = [dataPath, to].map((path) => `./${relative(root, path)}`);
  const jail = { folder: root, access: "rw", workFolder, ignoresSymlinks: true } as const;
  return runScript({ ...jail, script, args, signal });
}
