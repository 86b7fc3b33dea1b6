import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { InputFileJson, InputsJson } from "../../api/wire/variables.ts";
import { isSameCheckout } from "../checkout/checkout.ts";
import { isDotenvFile, unexpandedValuesIn } from "./env-texts.ts";
import { gitOwner, ownerOfLine } from "./sources.ts";

/** Above this number, a file's earliest co-owner is dropped, until it deploys the file again. */
const coOwnersMax = 20;

/** Looks up a file that the last deploy recorded. */
export type FindPrevious = (kind: string, path: string) => InputFileJson | undefined;

export interface LocalCheckout {
  readonly folder: string;
  readonly owner: string;
  isTracked(path: string): boolean | undefined;
}

/**
 * Finds recorded files by their paths in a project that is now in `folderInRepository`. The path in the repository
 * matches first, because the compose file may have moved. A release has at most one "dotenv" file, which matches any path.
 */
export function fileFinder(
  { Files, FolderInRepository }: Pick<InputsJson, "Files" | "FolderInRepository">,
  folderInRepository: string,
): FindPrevious {
  return (kind, path) => {
    const files = Files.filter(({ Kind }) => Kind === kind);
    const repoPath = join(folderInRepository, path);
    return (
      files.find(({ Path }) => join(FolderInRepository, Path) === repoPath) ??
      files.find(({ Path }) => Path === path || kind === "dotenv")
    );
  };
}

/**
 * Records the source of each line of an env file. A line of a tracked file belongs to Git. Any other line belongs to
 * the checkout that last changed its value. `localFiles` are the files that this checkout has.
 */
export function withLineOwners(
  { LineOwners: _, CoOwners: __, ...file }: InputFileJson,
  previous: InputFileJson | undefined,
  localFiles: readonly InputFileJson[],
  checkout: LocalCheckout,
): InputFileJson {
  const previousValues = unexpandedValuesIn(previous?.Text ?? "");
  const copies = localFiles
    .filter((local) => isCopyOf(local, file))
    .map(({ Path, Text }) => ({
      values: unexpandedValuesIn(Text),
      // Some CI images have no git, so a file that was tracked is assumed to be tracked still.
      isTracked: checkout.isTracked(resolve(checkout.folder, Path)) ?? previous?.Owner === gitOwner,
    }));
  const owners = [...unexpandedValuesIn(file.Text)].map(([name, value]): [string, string] => {
    const isUnchanged = previous !== undefined && previousValues.get(name) === value;
    const before = isUnchanged ? ownerOfLine(previous, name) : "";
    const copy = copies.findLast(({ values }) => values.get(name) === value);
    if (copy === undefined) return [name, before];
    if (copy.isTracked) return [name, gitOwner];
    return [name, before === "" || before === gitOwner ? checkout.owner : before];
  });
  // `Owner` is the checkout that last changed the file. `LineOwners` lists only the lines of others.
  const all = owners.map(([, owner]) => owner);
  const Owner =
    [checkout.owner, previous?.Owner ?? ""].find((owner) => all.includes(owner)) ?? all[0] ?? "";
  const others = owners.filter(([, owner]) => owner !== Owner);
  const owned = {
    ...file,
    Owner,
    ...(others.length > 0 && { LineOwners: Object.fromEntries(others) }),
  };
  const CoOwners = previous ? coOwnersOf(owned, previous, copies, checkout.owner) : [];
  return { ...owned, ...(CoOwners.length > 0 && { CoOwners }) };
}

// A change of the values makes all other copies stale. A newcomer's change does not make it a co-owner, because its
// answer to the guard covers only that change.
function coOwnersOf(
  file: InputFileJson,
  previous: InputFileJson,
  copies: readonly { readonly values: ReadonlyMap<string, string> }[],
  deployer: string,
): readonly string[] {
  const { CoOwners: before = [], Owner, LineOwners = {} } = previous;
  if (copies.length === 0) return before;
  const isDeployer = (name: string) => isSameCheckout(name, deployer);
  const values = unexpandedValuesIn(file.Text);
  const isUnchanged = isDeepStrictEqual(values, unexpandedValuesIn(previous.Text));
  const kept = isUnchanged ? before : [];
  const isKnown = [Owner, ...Object.values(LineOwners), ...before].some(isDeployer);
  // The recorded text may have lines of another copy, where the store overrides this one's.
  const hasAllValues = [...values].every(([name, value]) =>
    copies.some((copy) => copy.values.get(name) === value),
  );
  const isShared = [...values.keys()]
    .map((name) => ownerOfLine(file, name))
    .some((owner) => owner !== gitOwner && !isDeployer(owner));
  const joins = isShared && hasAllValues && (isUnchanged || isKnown) && !kept.some(isDeployer);
  return joins ? [...kept, deployer].slice(-coOwnersMax) : kept;
}

// The recorded "dotenv" file is merged from all files that interpolate the compose files.
function isCopyOf(local: InputFileJson, recorded: InputFileJson): boolean {
  if (isDotenvFile(local) !== isDotenvFile(recorded)) return false;
  return recorded.Kind === "dotenv" || local.Path === recorded.Path;
}
