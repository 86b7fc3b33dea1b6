import { createHash } from "node:crypto";
import type { FileSource } from "../../../gen/skep/FileSource.ts";
import type { ProjectPlace } from "../../../gen/skep/ProjectPlace.ts";

// A secret or config remembers what each of its sources has last deployed. A private file and a shell are sources of
// their checkout. Everything else is one shared source: a file in Git, the compose file, stored values, the console, and
// Docker's API, which does not say where the content is from.

export const sharedSource = "shared";

/** Beyond this, the checkout that has been unchanged for longest is forgotten, and is new if it deploys again. */
const sourcesMax = 50;
const replacedMax = 20;

/**
 * What a deploy's content means:
 * - "running": it is the current content.
 * - "stale": it differs, but not because its source has changed. The current content stays.
 * - "changed": it has changed at its source.
 * - "new": neither the source nor the content is known.
 */
export type Verdict = "running" | "stale" | "changed" | "new";

/** Decides what a deploy does with the content that it `sends`. `runningDigest` is undefined for a new name. */
export function judgeContent(
  sources: readonly FileSource[],
  sent: FileSource,
  runningDigest: string | undefined,
): Verdict {
  if (sent.digest === runningDigest) return "running";
  const last = sources.find(({ name }) => name === sent.name);
  // A checkout may have got a copy of a file that was replaced before it deployed.
  const isOutdated = sources.some(({ digest }) => digest === sent.digest);
  if (last === undefined) return isOutdated ? "stale" : "new";
  if (last.digest === sent.digest) return "stale";
  const isBehind = sent.name !== sharedSource && last.digest !== runningDigest;
  return isBehind && isOutdated ? "stale" : "changed";
}

/** Remembers a content that is replaced, as a source without a name. An object that no deploy writes needs none. */
export function withReplaced(sources: readonly FileSource[], digest: string): FileSource[] {
  if (sources.length === 0) return [];
  const replaced = sources.filter((source) => source.name === "" && source.digest !== digest);
  return [
    ...sources.filter(({ name }) => name !== ""),
    ...[{ name: "", digest }, ...replaced].slice(0, replacedMax),
  ];
}

/** Records a deploy of `sent`. The most recently changed source comes first. */
export function withSource(sources: readonly FileSource[], sent: FileSource): FileSource[] {
  if (sources.some(({ name, digest }) => name === sent.name && digest === sent.digest))
    return [...sources];
  const all = [sent, ...sources.filter(({ name }) => name !== sent.name)];
  const surplus = all.filter(({ name }) => name !== sharedSource && name !== "").slice(sourcesMax);
  return all.filter((source) => !surplus.includes(source));
}

export function digestOf(data: Uint8Array): string {
  return createHash("sha256").update(data).digest("hex");
}

/** The source of a checkout's private files. CI has a new checkout for every run, which all count as one. */
export function checkoutSource(place: ProjectPlace): string {
  return checkoutSourceNamed(place.checkout?.name ?? place.folder);
}

export function checkoutSourceNamed(name: string): string {
  return name.startsWith("CI:") ? "CI" : name;
}
