import { relative } from "node:path";
import {
  changesFile,
  changesMax,
  lastListingFile,
  newRecordsFile,
} from "../../storage/worker/rsync/listing.ts";
import type { PassOptions } from "../../storage/worker/rsync/pass.ts";
import { runScript } from "../../storage/worker/rsync/run-script.ts";
import type { BackupSource } from "./backup-job.ts";
import { foldersIn } from "./scratch.ts";
import { largestFile } from "./survey.ts";

// Before Linux 5.18, a reflink cannot cross mounts. These scripts therefore see the folder of all volumes, and cannot
// follow symlinks instead. $1 is the volume's data within it, and $2 the copy.

// Fails without reflinks, or if the volume is a mount of its own, which looks empty here. Btrfs also refuses to clone
// files that have copy-on-write turned off, so the largest changed file is tried too, unless it has vanished.
const probeScript = `
cd "$1"
probe="/data/$2.probe"
trap 'rm -rf "$probe" "$probe.clone"' EXIT
echo probe > "$probe"
cp --reflink=always "$probe" "$probe.clone"
[ -n "$(find . -mindepth 1 -print -quit)" ]
xargs -0r sh -c 'cp -PRT --reflink=always -- "$1" "$0" || [ ! -f "$1" ]' "$probe.clone" < /work/${largestFile}
`;

/** Live passes keep rsync away from larger files, because it would read them in full, or write into a placeholder. */
const rsyncBytesMax = 999_999;
const printLargePaths = `sed -zEn 's/^[0-9]{7,}[+][^ ]* //p'`;

// rsync copies whatever could not be cloned, and corrects the attributes.
const cloneRecords = `cut -z -d ' ' -f 2- | xargs -0r cp --archive --reflink=always --remove-destination --parents -t "/data/$2" -- 2> /dev/null || :`;

// A file that is being written would be outdated at once, and cloning it blocks its writer. So it is left to the last
// pass.
const liveScript = `
cd "$1"
sed -zE '/^:/d; /^[^ ]*:recent /d' /work/${newRecordsFile} | ${cloneRecords}
${printLargePaths} /work/${newRecordsFile} >> /work/unchecked
`;

// Also has rsync check the large files that the live passes have cloned, since cp can leave them an inherited ACL.
const lastScript = `
cd "$1"
sed -z '/^:/d' /work/${newRecordsFile} | ${cloneRecords}
cd /work
if [ -e ${changesFile} ] && [ -s unchecked ]; then
  sort -zu -S 8M -o unchecked unchecked
  ${printLargePaths} ${lastListingFile} | sort -z -S 8M | comm -z -12 - unchecked | sort -zu -S 8M -o ${changesFile} - ${changesFile}
  [ "$(tr -cd '\\0' < ${changesFile} | wc -c)" -le ${changesMax} ] || rm ${changesFile}
fi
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
  {
    root,
    isLive,
    launch,
    signal,
  }: { root: string } & Pick<PassOptions, "isLive" | "launch" | "signal">,
): Promise<string[]> {
  await run(isLive ? liveScript : lastScript, source, root, signal, launch);
  return isLive ? [`--max-size=${rsyncBytesMax}`] : [];
}

function run(
  script: string,
  { dataPath, folder }: BackupSource,
  root: string,
  signal: AbortSignal,
  launch?: PassOptions["launch"],
): Promise<string> {
  const { to, workFolder } = foldersIn(folder);
  const args = [dataPath, to].map((path) => `./${relative(root, path)}`);
  const jail = { folder: root, access: "rw", workFolder, ignoresSymlinks: true } as const;
  return runScript({ ...jail, script, args, launch, signal });
}
