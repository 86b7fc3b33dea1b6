import { dirname, isAbsolute, relative, resolve } from "node:path";
import type { ProjectPlaceJson } from "../../api/wire/release.ts";
import { isWithin, type ProjectPaths, shownPath } from "../schema/project-paths.ts";

// A path keeps the label of its first deploy, since that names its volume and is part of specs. The file writes the path
// differently once it has moved, and "~" differs for each user.

export interface PathLabels {
  /** What a label means in this checkout. */
  pathOf(label: string): string;
  labelOf(path: string): string;
  /** For the release: the labels that differ from the path as it is written now, by that path. */
  readonly recorded: Record<string, string>;
}

export interface Places {
  /** That of the newest release that has one. */
  readonly last?: ProjectPlaceJson | undefined;
  readonly here?: ProjectPlaceJson | undefined;
}

/** Pure: `known` are the labels and the sources of bind mounts that the stack has, those in use first. */
export function pathLabels(
  paths: ProjectPaths,
  known: readonly string[],
  places: Places,
): PathLabels {
  const { folder, inHome } = paths;
  const labels = new Map([
    ...ownLabels(
      paths,
      [...new Set(known)].filter((one) => !isAbsolute(one)),
      places,
    ),
    ...[...inHome].map(([path, name]) => [path, homeLabel(name, known, places) ?? path] as const),
  ]);
  const byLabel = new Map([...labels].map(([path, label]) => [label, path]));
  const written = [...labels].map(([path, label]) => [
    inHome.get(path) ?? shownPath(folder, path),
    label,
  ]);
  return {
    pathOf: (label) => byLabel.get(label) ?? resolve(folder, label),
    labelOf: (path) => labels.get(path) ?? path,
    recorded: Object.fromEntries(written.filter(([name, label]) => name !== label)),
  };
}

function ownLabels(
  { folder, own }: ProjectPaths,
  known: readonly string[],
  places: Places,
): Map<string, string> {
  const written = new Map(
    Object.entries(places.last?.Checkout?.PathLabels ?? {}).map(([name, label]) => [label, name]),
  );
  const from = (start: string) => (label: string) => resolve(start, written.get(label) ?? label);
  const former = formerFolder(folder, places);
  const bare = (name: string) => name.replace(/^(\.\.?\/)+/, "");
  const alike = (label: string) =>
    own.find((path) => bare(shownPath(folder, path)) === bare(label));
  // The folder has stayed, or has moved with the file. Without a record, the file may have moved up or down.
  const guesses = former
    ? [from(former), from(folder)]
    : [from(folder), from(dirname(folder)), alike];
  const labels = new Map<string, string>();
  const open = new Set(known);
  for (const fits of [
    (path: string) => own.includes(path),
    (path: string) => own.some((one) => isWithin(one, path)),
    () => true,
  ]) {
    for (const [label, path] of guesses.flatMap((guess) =>
      known.map((one) => [one, guess(one)] as const),
    ))
      if (path && !labels.has(path) && fits(path) && open.delete(label)) labels.set(path, label);
  }
  for (const path of own.filter((one) => !labels.has(one))) {
    let label = shownPath(folder, path);
    while (known.includes(label)) label += "/.";
    labels.set(path, label);
  }
  return labels;
}

// Where the last release had its compose file, as a path of this checkout.
function formerFolder(folder: string, { last, here }: Places): string | undefined {
  if (!last || !here) return undefined;
  if (last.RepositoryMarks.length > 0 && here.RepositoryMarks.length > 0)
    return resolve(folder, relative(`/${here.FolderInRepository}`, `/${last.FolderInRepository}`));
  return isWithin(last.Folder, folder) || isWithin(folder, last.Folder) ? last.Folder : undefined;
}

function homeLabel(name: string, known: readonly string[], { last }: Places): string | undefined {
  const recorded = last?.Checkout?.PathLabels[name];
  if (recorded !== undefined && known.includes(recorded)) return recorded;
  const tail = name.slice(1);
  return known.find((label) => {
    const home = label.slice(0, label.length - tail.length);
    const hadProject = last !== undefined && !last.Checkout && isWithin(last.Folder, home);
    return (
      label.endsWith(tail) &&
      isAbsolute(home) &&
      (hadProject || /^\/(root|(home|Users)\/[^/]+)$/.test(home))
    );
  });
}
