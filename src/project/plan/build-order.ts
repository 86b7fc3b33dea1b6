import { isSameReference } from "../values/image-names.ts";
import type { PlannedBuild } from "./plan-builds.ts";

/** No image has a longer name, and arguments that repeat each other would grow without a limit. */
const nameLengthMax = 500;

export function buildsImage({ images, settings }: PlannedBuild, image: string): boolean {
  return [...images, ...(settings.tags ?? [])].some((name) => isSameReference(name, image));
}

/** Pure: the images that a Dockerfile takes files from. Only the daemon checks its syntax. */
export function baseNames(
  dockerfile: string,
  args: Readonly<Record<string, string | null>> = {},
): string[] {
  const text = dockerfile.replace(/^[ \t]*#.*\n/gm, "").replace(/\\\r?\n|["'\ufeff]/g, "");
  const values = new Map<string, string>();
  const filled = (word = "") =>
    word
      .replace(
        /\$\{(\w+)(?::?-([^}]*))?\}|\$(\w+)/g,
        (_, braced, otherwise = "", plain) => values.get(braced ?? plain) || otherwise,
      )
      .slice(0, nameLengthMax);
  for (const [, name = "", value] of text.matchAll(/^[ \t]*ARG\s+(\w+)(?:=(\S*))?/gim))
    if (!values.has(name)) values.set(name, args[name] ?? filled(value));
  const stages = [...text.matchAll(/^[ \t]*FROM\s.*\sAS\s+(\S+)/gim)].map(([, name]) => name);
  const uses = text.matchAll(/(?:^[ \t]*FROM\s+(?:--\S+\s+)*|[-,=]from=)([^\s,]+)/gim);
  return [...uses]
    .map(([, word]) => filled(word))
    .filter((name) => name !== "" && !stages.includes(name));
}

/** Pure: rounds of builds, each after those that make its base images. Builds in a circle use the images that exist. */
export function inRounds<T>(bases: ReadonlyMap<T, readonly T[]>): T[][] {
  const waiting = new Set(bases.keys());
  const rounds: T[][] = [];
  while (waiting.size > 0) {
    const ready = [...waiting].filter(
      (build) => !bases.get(build)?.some((base) => base !== build && waiting.has(base)),
    );
    const round = ready.length > 0 ? ready : [...waiting];
    for (const build of round) waiting.delete(build);
    rounds.push(round);
  }
  return rounds;
}
