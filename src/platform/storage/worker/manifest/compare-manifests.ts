import {
  describeDifference,
  type Entry,
  isReference,
  precedes,
  quotePath,
  splitLine,
} from "./entry.ts";
import { HardLinkCheck } from "./hard-links.ts";
import { linesOf } from "./lines.ts";

export interface ManifestComparison {
  readonly original: AsyncIterable<Buffer>;
  readonly copy: AsyncIterable<Buffer>;
  /** An existing folder for temporary files. */
  readonly workFolder: string;
  readonly signal: AbortSignal;
}

/** Names the first file in which a copy differs from its original, and counts the rest. Undefined if they are equal. */
export async function compareManifests(request: ManifestComparison): Promise<string | undefined> {
  let first: string | undefined;
  let others = 0;
  for await (const difference of differencesOf(request)) {
    if (first === undefined) first = difference;
    else others += 1;
  }
  return others === 0 ? first : `${first} (the first of ${others + 1} differences)`;
}

async function* differencesOf(request: ManifestComparison): AsyncGenerator<string> {
  const [originals, copies] = [linesOf(request.original), linesOf(request.copy)];
  const links = new HardLinkCheck(request.workFolder);
  try {
    // Both sides start at the same time.
    let [original, copy] = await Promise.all([originals.next(), copies.next()]);
    while (!original.done || !copy.done) {
      const [json, inode] = splitLine(original.value ?? "");
      const [copyJson, copyInode] = splitLine(copy.value ?? "");
      const mismatch = json === copyJson ? undefined : mismatchOf(json, copyJson);
      if (mismatch !== undefined) yield mismatch.text;
      // restic restores each name of a symbolic link or device as an inode of its own.
      else if (inode + copyInode !== "" && !isReference(json))
        await links.add(json, inode, copyInode);
      if (mismatch?.onlyIn !== "copy") original = await originals.next();
      if (mismatch?.onlyIn !== "original") copy = await copies.next();
    }
  } finally {
    // Not awaited, because after an error on one side the other may still be waiting for data.
    for (const lines of [originals, copies]) lines.return(undefined).catch(() => {});
  }
  yield* links.differences(request.signal);
}

// The JSON is "" for a manifest that has ended.
function mismatchOf(
  json: string,
  copyJson: string,
): { text: string; onlyIn?: "original" | "copy" } {
  const parse = (text: string) => (text === "" ? undefined : (JSON.parse(text) as Entry));
  const [original, copy] = [parse(json), parse(copyJson)];
  if (original && copy && original[0] === copy[0])
    return { text: describeDifference(original, copy) };
  if (original && (!copy || precedes(original[0], copy[0])))
    return { text: `${quotePath(original[0])} is missing`, onlyIn: "original" };
  return { text: `${quotePath(copy?.[0] ?? "")} is not in the original`, onlyIn: "copy" };
}
