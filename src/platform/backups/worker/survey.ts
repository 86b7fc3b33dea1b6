import { mkdir } from "node:fs/promises";
import { listScript } from "../../storage/worker/rsync/listing.ts";
import { runScript } from "../../storage/worker/rsync/run-script.ts";
import type { BackupSource, Survey } from "./backup-job.ts";
import { blockBytes, confirmedFile, printSumOfBlocks } from "./placeholders.ts";
import { foldersIn } from "./scratch.ts";

/** The file in the work folder with the volume's sorted listing from the last survey. */
export const surveyFile = "survey";
/** The file in the work folder with the path of the largest changed file. */
export const largestFile = "largest";

// A hard-linked file is counted once.
const printBlocks = `{ sed -zE 's/^[0-9]+[+]([0-9]+:[0-9]+):.*/\\1/' | sort -zu -S 8M | cut -z -d : -f 1 | tr '\\0' '\\n' | ${printSumOfBlocks}; }`;

const surveyScript = `
{ ${listScript} } > /work/${surveyFile}
cd /work
sort -z -S 8M -o ${surveyFile} ${surveyFile}
tr -cd '\\0' < ${surveyFile} | wc -c
touch ${confirmedFile}
comm -z -13 ${confirmedFile} ${surveyFile} | sed -z '/^:/d' | sort -zn -S 8M -o changed
tail -zn 1 changed | cut -z -d ' ' -f 2- > ${largestFile}
${printBlocks} < changed
sed -zn '/^[^ ]*:recent /p' changed | ${printBlocks}
rm changed
`;

/** Lists a volume, and compares it with the baseline in its scratch folder. */
export async function surveyVolume(
  { dataPath, folder }: BackupSource,
  signal: AbortSignal,
): Promise<Survey> {
  const { to, workFolder } = foldersIn(folder);
  for (const path of [to, workFolder]) await mkdir(path, { recursive: true, mode: 0o700 });
  const script = { script: surveyScript, args: ["live"], signal };
  const output = await runScript({ folder: dataPath, access: "ro", workFolder, ...script });
  const [entries = 0, blocks = 0, recentBlocks = 0] = output.split("\n").map(Number);
  return { entries, changedBytes: blocks * blockBytes, recentBytes: recentBlocks * blockBytes };
}
