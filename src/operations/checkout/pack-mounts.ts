import { createHash } from "node:crypto";
import { join, relative } from "node:path";
import { bytesMax, type Entry, entriesMax } from "../../api/syntax/project-files/archive.ts";
import type {
  FilesFoundJson,
  FilesQueryJson,
  PresentArchiveJson,
} from "../../api/wire/project-files.ts";
import { invalidArgument } from "../../base/errors.ts";
import { senderOfVersion } from "../../project/checkout/checkout.ts";
import { mergeEntries } from "../../project/checkout/merge-entries.ts";
import { withRemovedPaths } from "../../project/checkout/removed-paths.ts";
import { kindMarkOf } from "../../project/folders/apply-placements.ts";
import type { Disk } from "../../project/folders/disk.ts";
import { secretNameOf } from "../../project/folders/object-names.ts";
import { type Packed, pack, withHashes } from "../../project/folders/pack.ts";
import type { Placement } from "../../project/folders/plan-folders.ts";
import { isBelow, isWithin } from "../../project/schema/project-paths.ts";
import type { Finding } from "../../project/undo-checks/finding.ts";
import { privateEntryFindings } from "../../project/undo-checks/private-files.ts";
import type { OperationSession } from "../session.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";
import { deletedFilesText, fetchStoredFiles, retainedFilesMessage } from "./stored-files.ts";

/** A mount with the archive of its files. `packed` is unset if the cluster's existing archive is reused. */
export interface PackedMount extends Placement {
  readonly packed?: Packed | undefined;
  /** Large archives are stored as images. This is the image ID, if the cluster already has it. */
  readonly image?: string | undefined;
  /** What happens to the stored private files that this checkout lacks. */
  readonly notes?: readonly string[];
}

export interface PackDeps {
  readonly session: OperationSession;
  readonly stack: string;
  readonly disk: Disk;
  /** Undefined when deploying from the web console's editor, which has no checkout. */
  readonly checkoutDeploy: CheckoutDeploy | undefined;
  queryFiles(query: FilesQueryJson): Promise<FilesFoundJson>;
}

/**
 * Packs the files of each mount, merging in private (git-ignored) files that only the cluster has. Takes a single
 * request if nothing changed.
 */
export async function packMounts(
  placements: readonly Placement[],
  deps: PackDeps,
): Promise<PackedMount[]> {
  const { stack, disk, checkoutDeploy } = deps;
  // An "import" mount fills its volume only once, so it is never merged.
  const isMerged = ({ entries, kind }: Placement) => entries !== undefined && kind !== "import";
  const localMounts = placements.map((placement): PackedMount => {
    if (placement.entries === undefined) return placement;
    const entries = withHashes(placement.source, placement.entries, disk);
    const sent =
      checkoutDeploy && isMerged(placement)
        ? mergeEntries(checkoutDeploy.checkout, placement.source.path, entries).entries
        : entries;
    for (const { path, isLocal } of isMerged(placement) ? sent : [])
      if (isLocal) checkoutDeploy?.sentFiles?.add(join(placement.source.path, path));
    return { ...placement, entries, packed: pack(placement.source, sent, disk) };
  });
  const Archives = (checkoutDeploy ? localMounts.filter(isMerged) : []).map(
    ({ source, packed }) => ({
      Name: secretNameOf(stack, source),
      Digest: createHash("sha256")
        .update(packed?.data ?? "")
        .digest("hex"),
    }),
  );
  const imageByKey = new Map<string, string | undefined>();
  // Only large archives are encrypted, and their `data` is the key, which also identifies their image.
  const keyOf = ({ packed }: PackedMount) =>
    packed?.encrypted ? packed.data.toString("base64") : "";
  const newKeys = (mounts: readonly PackedMount[]) =>
    mounts.map(keyOf).filter((key) => key && !imageByKey.has(key));
  const queryAndRecordImages = async (query: FilesQueryJson) => {
    const found = await deps.queryFiles(query);
    for (const [index, key] of query.Keys.entries()) imageByKey.set(key, found.Images[index]);
    return found;
  };
  // `Different` lists the stored archives whose digest differs from ours.
  const { Different } = await queryAndRecordImages({ Keys: newKeys(localMounts), Archives });
  const mounts: PackedMount[] = [];
  for (const mount of localMounts) {
    const storedArchive = Different.find(({ Name }) => Name === secretNameOf(stack, mount.source));
    if (storedArchive && checkoutDeploy)
      mounts.push(
        await mergeWithStoredArchive(mount, placements, storedArchive, checkoutDeploy, deps),
      );
    else {
      if (checkoutDeploy && isMerged(mount)) checkNewMount(stack, mount, checkoutDeploy);
      mounts.push(mount);
    }
  }
  if (newKeys(mounts).length > 0) await queryAndRecordImages({ Keys: newKeys(mounts) });
  return mounts.map((mount) => ({ ...mount, image: imageByKey.get(keyOf(mount)) }));
}

// Adds findings for the private files of a mount that the current release does not have.
function checkNewMount(
  stack: string,
  { source, entries = [] }: Placement,
  deploy: CheckoutDeploy,
): void {
  const current = deploy.releases.find(({ State }) => State === "deployed");
  const name = secretNameOf(stack, source);
  if (!current || current.Secrets.some(({ Name }) => Name === name)) return;
  const sent = mergeEntries(deploy.checkout, source.path, entries).entries;
  deploy.findings.push(...inSecret(name, privateEntryFindings(deploy, source.path, sent, [])));
}

// The deploy may skip the services that have the mount.
function inSecret(name: string, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, object: { list: "Secrets", name } }));
}

async function mergeWithStoredArchive(
  mount: PackedMount,
  placements: readonly Placement[],
  { Name, ID, Kind, Entries }: PresentArchiveJson,
  { checkout, releases, findings }: CheckoutDeploy,
  { session, stack, disk }: PackDeps,
): Promise<PackedMount> {
  const { source } = mount;
  if (Kind === "import") return mount;
  if (Entries === undefined) {
    const text = `replaces ${source.displayPath} as a whole, with any private files in it, because no node can deliver the present ones`;
    findings.push({ kind: "private-file", text });
    return mount;
  }
  const sender = senderOfVersion(releases, ID);
  // A missing path that is a mount of its own keeps what runs. Its data or its mount point is in this mount.
  const isNamed = (path: string) =>
    placements.some(
      (inner) =>
        inner.existingSecret &&
        isBelow(inner.source.path, source.path) &&
        isWithin(path, inner.source.path),
    );
  const { retained, deleted, dropped, isUnchanged, ...merged } = mergeEntries(
    { ...checkout, hasDeleted: (path) => !isNamed(path) && checkout.hasDeleted(path) },
    source.path,
    mount.entries ?? [],
    Entries,
    sender,
  );
  const previous = Entries.map((entry) => ({ sender, ...entry }));
  const found = privateEntryFindings({ checkout, releases }, source.path, merged.entries, previous);
  findings.push(...inSecret(Name, found));
  const removed = [...deleted, ...dropped]
    .map(({ path }) => path)
    .filter((path) => !isNamed(join(source.path, path)));
  const entries = mount.volume
    ? withRemovedPaths(merged.entries, removed, Entries)
    : merged.entries;
  const deletedText = deletedFilesText(checkout, source.path, deleted);
  const exception = mount.volume ? "; the volume keeps a file that a task wrote or changed" : "";
  const notes = [
    deletedText && `removes ${deletedText}${exception}`,
    retainedFilesMessage(checkout, source.path, retained),
  ].flatMap((text) => text ?? []);
  if (isUnchanged && Kind === kindMarkOf(mount))
    return { ...mount, entries, notes, packed: undefined, existingSecret: Name };
  checkLimits(mount, entries);
  const Paths = retained.filter(({ size }) => size > 0).map(({ path }) => path);
  const stored =
    Paths.length > 0 ? await fetchStoredFiles(session, stack, { ID, Paths }) : undefined;
  const read = (path: string) => {
    const file = stored?.get(relative(source.path, path));
    return file ? [file.data] : disk.read(path);
  };
  return { ...mount, entries, notes, packed: pack(source, entries, { read }) };
}

function checkLimits({ source: { displayPath } }: Placement, entries: readonly Entry[]): void {
  const totalBytes = entries.reduce((sum, { size }) => sum + size, 0);
  if (entries.length <= entriesMax && totalBytes <= bytesMax) return;
  const message = `mount ${displayPath}: it is too large with the ignored files that the cluster keeps; --drop-file ${displayPath} removes all of those`;
  throw invalidArgument(message);
}
