import { because } from "../../../../api/syntax/reasons/kinds.ts";
import { ClusterError, invalidArgument } from "../../../../base/errors.ts";
import type { RemovedCopy } from "../../../../gen/skep/RemovedCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { type CopyOnNode, hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import { usableHomeCopyOf } from "../../../../model/volumes/home-state.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { checkNoCloneReads, cloneReading } from "./clone-readers.ts";
import {
  groupCopies,
  isHome,
  type ServicesByVolume,
  servicesByVolume,
  volumeNames,
} from "./list-volumes.ts";
import { mayHaveNewerWrites } from "./newer-writes.ts";
import { checkNoTransfer } from "./start-transfer.ts";
import { tasksMounting } from "./volume-tasks.ts";

/** Copies to delete, and the volume record that tells their nodes to do so. The record may not be stored yet. */
export interface Removal {
  readonly volume: Volume;
  readonly copies: readonly RemovedCopy[];
}

/** Why a volume or a copy must stay. */
interface Use {
  readonly text: string;
  /** Only tasks that were told to stop have it, so the use ends by itself. */
  readonly isStopping?: boolean;
}

/** Removes all copies of a volume, or one of them. Throws NOT_FOUND, or FAILED_PRECONDITION if they are needed. */
export function planRemoval(view: StoreView, ref: string, copyRef: string): Removal {
  const services = servicesByVolume(view);
  const { volume, copies } = copiesOfRef(view, ref, services);
  checkNoTransfer(view, volume);
  const refuse = ({ text, isStopping }: Use): ClusterError =>
    new ClusterError(
      "FAILED_PRECONDITION",
      `volume ${ref} cannot be removed: ${text}`,
      isStopping ? because("task-stopping") : {},
    );
  if (copyRef === "") {
    const use = useOfVolume(view, volume, copies, services);
    if (use !== undefined) throw refuse(use);
    checkNoCloneReads(view, idsOf(copies));
    return removalOf({ ...volume, home: null, hadHome: false, users: [] }, copies);
  }
  const located = chooseCopy(ref, copies, copyRef);
  if (isHome(volume, located))
    throw refuse({ text: `copy ${copyRef} is its valid one, so leave out --copy` });
  const isLastUsableCopy =
    !usableHomeCopyOf(view, volume) &&
    copies.filter((other) => !isHome(volume, other)).length === 1;
  const use = isLastUsableCopy
    ? useOfVolume(view, volume, [located], services)
    : useOfCopy(view, located);
  if (use !== undefined) throw refuse(use);
  checkNoCloneReads(view, idsOf([located]));
  return removalOf(volume, [located]);
}

/** Like `planRemoval` of all copies, for an expiry. Only a user deletes a copy that may have newer writes. */
export function planExpiry(view: StoreView, ref: string): Removal {
  const removal = planRemoval(view, ref, "");
  const { volume, copies } = copiesOfRef(view, ref);
  const keptIds = volume.replaced.filter(mayHaveNewerWrites).map(({ copyId }) => copyId);
  if (keptIds.length === 0) return removal;
  const others = copies.filter(({ copy }) => !keptIds.includes(copy.id));
  return removalOf({ ...volume, home: null, hadHome: true, users: [] }, others);
}

/**
 * Plans the removal of old, set-aside copies of volumes whose home copy (the valid one) is healthy. With `all`, also
 * removes unused volumes, unless a copy is on a node that is down and might still be using it. A copy that may have
 * writes that its replacement lacks, or that a clone reads, stays and keeps its volume from being removed.
 */
export function planPrune(
  view: StoreView,
  all: boolean,
): { readonly removals: Removal[]; readonly skipped: RemovedCopy[] } {
  const skipped: RemovedCopy[] = [];
  const services = servicesByVolume(view);
  const refs = new Set([...volumeNames(view), ...[...view.all("volume")].map(({ id }) => id)]);
  const removals = [...refs].flatMap((ref) => {
    const { volume, copies } = findCopies(view, ref, services);
    if (volume.transfer !== null || copies.length === 0) return [];
    const isIdle = useOfVolume(view, volume, copies, services) === undefined;
    const newer = copies.filter((located) => {
      const { id, state, isEmpty } = located.copy;
      const record = volume.replaced.find(({ copyId }) => copyId === id);
      if (record) return mayHaveNewerWrites(record);
      // The swarm's state may be from before the failover that has set it aside.
      return state === "COPY_ASIDE" && !isEmpty && !isHome(volume, located);
    });
    skipped.push(...newer.map((located) => removedCopyOf(volume, located)));
    const kept = copies.filter((it) => newer.includes(it) || cloneReading(view, idsOf([it])));
    if (all && isIdle && kept.length === 0 && !copies.some(({ node }) => isDown(node))) {
      return removalOf({ ...volume, home: null, hadHome: false, users: [] }, copies);
    }
    const old = copies.filter(
      (located) =>
        located.copy.state === "COPY_ASIDE" && !isHome(volume, located) && !kept.includes(located),
    );
    return old.length > 0 && usableHomeCopyOf(view, volume) ? removalOf(volume, old) : [];
  });
  return { removals, skipped };
}

/** A volume and its copies, except those being deleted. The record may be an unsaved stub. Throws NOT_FOUND. */
export function copiesOfRef(view: StoreView, ref: string, services = servicesByVolume(view)) {
  const found = findCopies(view, ref, services);
  if (found.copies.length > 0 || view.get("volume", ref) !== undefined) return found;
  throw noSuchVolume(ref);
}

export function noSuchVolume(ref: string): ClusterError {
  const text = `no node has a volume ${ref.slice(0, 300)}: "skep volume ls --cluster" lists them`;
  return new ClusterError("NOT_FOUND", text, because("no-volume"));
}

/** The one copy whose id begins with `copyRef`. Throws NOT_FOUND or INVALID_ARGUMENT. */
export function chooseCopy(
  ref: string,
  copies: readonly CopyOnNode[],
  copyRef: string,
): CopyOnNode {
  const [located, ...more] = copies.filter(({ copy }) => copy.id.startsWith(copyRef));
  if (located !== undefined && more.length === 0) return located;
  const known = copies.map(({ node, copy }) => `${copy.id} on ${hostnameOf(node)}`).join(", ");
  if (located === undefined) {
    const text = `volume ${ref} has no copy ${copyRef.slice(0, 64)}; it has ${known || "none"}`;
    throw new ClusterError("NOT_FOUND", text);
  }
  throw invalidArgument(`volume ${ref} has several copies: choose one of ${known} with --copy`);
}

function findCopies(view: StoreView, ref: string, services: ServicesByVolume) {
  const [name = ""] = ref.split("@"); // An id is NAME or NAME@SERVICE.
  const volume = view.get("volume", ref) ?? completeObject("volume", { id: ref, name });
  const { byVolumeId, local } = groupCopies(view, name, services);
  const copies = [...(byVolumeId.get(ref) ?? []), ...(ref === name ? local : [])].filter(
    ({ copy }) => copy.state !== "COPY_EXTERNAL" && !volume.discardedCopyIds.includes(copy.id),
  );
  return { volume, copies };
}

function useOfVolume(
  view: StoreView,
  volume: Volume,
  copies: readonly CopyOnNode[],
  services: ServicesByVolume,
): Use | undefined {
  const others = view.volumesNamed(volume.name).filter(({ id }) => id !== volume.id);
  const elsewhere = new Set(others.flatMap(currentUsersOf));
  const mounting = [...(services.get(volume.name) ?? [])].filter((name) => !elsewhere.has(name));
  const [service] = [...currentUsersOf(volume), ...mounting];
  if (service !== undefined)
    return { text: `service ${service} names it, so remove or change that first` };
  const uses = copies.flatMap((located) => useOfCopy(view, located) ?? []);
  return uses.find(({ isStopping }) => !isStopping) ?? uses[0];
}

function useOfCopy(view: StoreView, { node, copy }: CopyOnNode): Use | undefined {
  if (copy.state !== "COPY_ACTIVE") return undefined;
  const [container] = copy.containers;
  if (container !== undefined)
    return { text: `container ${container} on node ${hostnameOf(node)} has it` };
  const tasks = isDown(node) ? [] : tasksMounting(view, node.id, copy.name);
  const task = tasks.find(shouldRun) ?? tasks[0];
  if (task === undefined) return undefined;
  return {
    text: `a task of service ${task.serviceAnnotations?.name} still runs with it on node ${hostnameOf(node)}`,
    isStopping: !shouldRun(task),
  };
}

function removalOf(volume: Volume, copies: readonly CopyOnNode[]): Removal {
  const ids = idsOf(copies);
  // Without a home, only a record that protects newer writes is still needed, until the whole volume is removed.
  const replaced = volume.replaced.filter(
    (record) =>
      !ids.includes(record.copyId) &&
      (volume.home !== null || (volume.hadHome && mayHaveNewerWrites(record))),
  );
  return {
    volume: { ...volume, replaced, discardedCopyIds: [...volume.discardedCopyIds, ...ids] },
    copies: copies.map((located) => removedCopyOf(volume, located)),
  };
}

function idsOf(copies: readonly CopyOnNode[]): string[] {
  return copies.map(({ copy }) => copy.id);
}

function removedCopyOf({ id }: Volume, { node, copy }: CopyOnNode): RemovedCopy {
  return { volume: id, copyId: copy.id, hostname: hostnameOf(node), sizeBytes: copy.sizeBytes };
}
