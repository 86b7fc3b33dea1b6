import { basename, dirname, relative } from "node:path";
import type { Entry } from "../../api/syntax/project-files/archive.ts";
import { accessText } from "../../api/syntax/project-files/marks.ts";
import { type Kind, shownPath } from "../schema/project-paths.ts";
import { type Disk, emptyScan, type Scan, type ScanOptions } from "./disk.ts";
import { isFileName } from "./local-data.ts";
import type { Memory } from "./memory.ts";
import { choiceText, type Source } from "./sources.ts";

const emptyFolder: Entry = { path: "", type: "folder", mode: 0o755, size: 0, content: "" };

/** The kind of a source, and what is sent for it. */
export interface Content {
  readonly kind: Kind;
  readonly entries?: readonly Entry[];
  /** In place of `entries`: the secret that the cluster has already. */
  readonly keptSecret?: string | undefined;
  readonly isMissing?: boolean;
  /** The mode and owner that an empty folder has been given on purpose. */
  readonly access?: string | undefined;
  /** The first path that is not sent. */
  readonly leftOut?: string | undefined;
  /** Says what is kept although the checkout lacks it. */
  readonly note?: string | undefined;
  readonly warning?: string;
  readonly refusal?: string;
}

export interface Surroundings extends Pick<ScanOptions, "covered"> {
  readonly folder: string;
  readonly isInVolume: boolean;
  /** Whether its volume exists. */
  readonly hasServerData: boolean;
  /** Whether `skep adopt` has filled it. */
  readonly isFromDocker: boolean;
}

/** Decides for a source that is no bind mount. */
export function contentOf(
  source: Source,
  around: Surroundings,
  memory: Memory,
  disk: Disk,
): Content {
  const isUndecided = source.choice === undefined && !memory.paths.has(source.path);
  return around.isFromDocker && isUndecided
    ? ofAdopted(source, around, disk)
    : ofProject(source, around, memory, disk);
}

// The volume has all the data, as after an import. What remains open is whether the project's changes go there.
function ofAdopted(source: Source, around: Surroundings, disk: Disk): Content {
  if (["missing", "unknown", "special"].includes(disk.typeOf(source.path)))
    return { kind: "import" };
  const scan = disk.scan(source.path, {
    onlyOwn: true,
    withIgnored: false,
    covered: around.covered,
  });
  if (!scan.hasFiles) return { kind: "import" };
  if (scan.problem || scan.doubtful) {
    const warning = `it counts as data, so changes here are not sent; if they are the project's files, add ${choiceText(source, "volume-with-files")}`;
    return { kind: "import", warning };
  }
  const warning =
    "the files that were adopted from Docker stay as they are, until you change them here";
  return { ...withFiles(source, around, scan), warning };
}

function ofProject(source: Source, around: Surroundings, memory: Memory, disk: Disk): Content {
  const { path, choice } = source;
  const [type, archive] = [disk.typeOf(path), memory.archives.get(path)];
  const known = around.hasServerData ? memory.paths.get(path) : undefined;
  const kind = around.isInVolume ? (choice ?? known?.kind) : "release";
  if (type === "special" || path.includes("{{"))
    return {
      kind: "release",
      refusal: `it is no file or folder that could be sent; ${choiceText(source, "bind")} mounts that path of the nodes`,
    };
  const keptSecret =
    kind === (archive?.travels ? "release" : known?.kind) ? archive?.secret : undefined;
  // After a failed release the import may be incomplete, so it is sent again.
  const isImported = known?.kind === "import" && (keptSecret || !choice || type === "missing");
  if (kind === "import" && isImported) return { kind, keptSecret };
  const former = { kind, keptSecret, access: known?.access };
  if (type === "unknown") return ofUnknown(source, former);
  if (type === "missing") {
    const wasThere = archive?.wasMissing === false;
    return (
      (wasThere && ofLacked(source, former, disk)) || ofMissing(source, around, former, wasThere)
    );
  }
  const scan = (onlyOwn: boolean) =>
    disk.scan(path, { onlyOwn, withIgnored: choice !== undefined, covered: around.covered });
  switch (kind) {
    case "release":
      return sent(kind, withMountPoints(scan(false), path, around));
    case "import":
      return ofImport(scan(false), around);
    case "volume":
      return ofPlain(source, around, choice ? emptyScan() : scan(true), known?.access);
    case "volume-with-files":
      return withFiles(source, around, scan(true), keptSecret);
    default:
      return guess(source, around, scan(true));
  }
}

type Former = Pick<Content, "keptSecret" | "access"> & { readonly kind: Kind | undefined };

function ofUnknown(source: Source, { kind, ...former }: Former): Content {
  if (kind === "volume" || (kind && former.keptSecret)) return { ...former, kind };
  const ways = `add a file with "Attach files", make it an empty volume by ${choiceText(source, "volume")}, or run \`skep deploy\` in the project`;
  return { kind: "release", refusal: `it is relative, but the editor has no folder; ${ways}` };
}

function ofLacked({ path }: Source, { kind, keptSecret }: Former, disk: Disk): Content | undefined {
  if (kind !== "release" || !keptSecret || !disk.isPrivate?.(path)) return undefined;
  const note =
    "keeps what runs, because it is not in git and this checkout lacks it; to remove it, take the mount out of the compose file";
  return { kind, keptSecret, note };
}

function ofMissing(
  source: Source,
  around: Surroundings,
  { kind, ...former }: Former,
  wasThere: boolean,
): Content {
  const isNeeded = kind === "import" || (kind === "release" && (wasThere || source.choice));
  const isGuess = kind === undefined || kind === "release";
  if (isNeeded || (isGuess && isFileName(basename(source.path)))) {
    const ways = `create it, or let it begin empty by ${choiceText(source, "volume")}`;
    return { kind: "release", refusal: `the project has no such file or folder; ${ways}` };
  }
  if (kind !== "release") return { ...former, kind: kind ?? "volume" };
  return {
    ...sent(kind, withMountPoints(emptyScan([emptyFolder]), source.path, around)),
    isMissing: true,
  };
}

function ofImport(scan: Scan, { covered, hasServerData, folder }: Surroundings): Content {
  const [below] = covered.keys();
  if (below !== undefined)
    return {
      kind: "import",
      refusal: `${shownPath(folder, below)} below it is mounted too; import that folder instead`,
    };
  const warning =
    "its volume exists, and gets nothing unless it is empty; to replace its data, use `skep volume cp`";
  return { ...sent("import", scan), ...(hasServerData && { warning }) };
}

function ofPlain(
  source: Source,
  around: Surroundings,
  scan: Scan,
  access: string | undefined,
): Content {
  const content: Content = { kind: "volume", access, leftOut: leftOutOf(scan, around) };
  if (!scan.hasFiles || scan.databases.length > 0) return content;
  const ways = `${choiceText(source, "volume-with-files")} sends them, and ${choiceText(source, "volume")} ends this warning`;
  return {
    ...content,
    warning: `it began as an empty volume, so the files that it has here are not sent; ${ways}`,
  };
}

function withFiles(source: Source, around: Surroundings, scan: Scan, keptSecret?: string): Content {
  const [kind, leftOut] = ["volume-with-files" as const, leftOutOf(scan, around)];
  if (scan.entries.length === 0 && !scan.problem) return { kind, keptSecret, leftOut };
  const content = { ...sent(kind, scan), leftOut };
  if (scan.problem)
    return {
      kind,
      refusal: `${scan.problem}. ${choiceText(source, "volume")} sends nothing of it`,
    };
  // Leaving it out would remove it from the volume, if a checkout with git has sent it.
  if (scan.doubtful)
    return { kind, refusal: dataRefusal(source, around, { ...scan, databases: [] }) };
  if (leftOut === undefined || around.hasServerData || source.choice) return content;
  return {
    ...content,
    warning: `git ignores ${leftOut}, so it is not sent; if tasks need it, add ${choiceText(source, "volume-with-files")}`,
  };
}

// A folder that a local container has filled may be a developer's toy, or the only copy of a site that is moving in.
function guess(source: Source, around: Surroundings, scan: Scan): Content {
  const isData =
    scan.databases.length > 0 ||
    scan.doubtful !== undefined ||
    (scan.ignored.length > 0 && !scan.hasFiles);
  const hasOwn = scan.hasFiles || scan.hasFolders || scan.problem !== undefined;
  if (isData && !around.hasServerData)
    return { kind: "volume", refusal: dataRefusal(source, around, scan) };
  if (hasOwn && !isData) return withFiles(source, around, scan);
  const [top] = scan.entries;
  const isOnPurpose = top && (top.owner || top.type === "file" || (top.mode & 0o002) !== 0);
  return ofPlain(source, around, scan, isOnPurpose ? accessText(top) : undefined);
}

function dataRefusal(source: Source, around: Surroundings, scan: Scan): string {
  const [path, isDatabase] = [leftOutOf(scan, around), scan.databases.length > 0];
  const fact = isDatabase
    ? `${path} looks like a database of this machine`
    : scan.doubtful
      ? `${path} may be data of this machine, and there is no git repository that could tell`
      : `git ignores its files, such as ${path}, so they may be data of this machine`;
  const each = isDatabase
    ? "sends the other files with each deploy"
    : "sends them with each deploy";
  return [
    `${fact}. Nothing was uploaded; add one of these lines to the compose file:`,
    `${choiceText(source, "volume")} begins with an empty volume`,
    `${choiceText(source, "import")} uploads it once, into an empty volume; stop its program first`,
    ...(isDatabase && !scan.hasFiles ? [] : [`${choiceText(source, "volume-with-files")} ${each}`]),
    `${choiceText(source, "bind")} uses it in place, if this machine is a node`,
  ].join("\n  ");
}

function sent(kind: Kind, { entries, problem }: Scan): Content {
  return problem === undefined ? { kind, entries } : { kind, refusal: problem };
}

function leftOutOf(
  { databases, ignored, doubtful }: Scan,
  { folder }: Surroundings,
): string | undefined {
  const path = databases[0] ?? ignored[0] ?? doubtful;
  return path && shownPath(folder, path);
}

// Nothing can be mounted into a read-only folder that lacks the place for it.
function withMountPoints(scan: Scan, top: string, { covered }: Surroundings): Scan {
  const entries = new Map(scan.entries.map((entry) => [entry.path, entry]));
  const add = (path: string, isFile: boolean): void => {
    if (path === "." || entries.has(path)) return;
    add(dirname(path), false);
    entries.set(path, { ...emptyFolder, path, type: isFile ? "file" : "folder" });
  };
  for (const [path, isFile] of covered) add(relative(top, path), isFile);
  return { ...scan, entries: [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1)) };
}
