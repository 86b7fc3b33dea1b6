import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { TaskSpec } from "../../../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeUser } from "../../../../gen/skep/VolumeUser.ts";
import { isDatabase } from "../../../../model/database.ts";
import { isBarred } from "../../../../model/handover/bars.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import { activeCopyOn, hostnameOf } from "../../../../model/volumes/copies.ts";
import { isGivingUp } from "../../../../model/volumes/giving-up.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import {
  type TaskOfSlot,
  taskOfSlot,
  volumeNamed,
} from "../../../../model/volumes/task-volumes.ts";
import {
  dataVolumesOf,
  ownLabelsOf,
  trackedVolumesOf,
  volumeOfUser,
} from "../../../../model/volumes/tracking.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { canMoveForDeploy } from "./deploy-moves.ts";
import { originalOf } from "./empty-twin.ts";
import { isLive, isPlaced } from "./volume-tasks.ts";

/** A volume remembers so many services that no longer name it. The oldest is forgotten first. */
const formerUsersMax = 16;

/** A volume that a service needs. */
interface Need {
  /** 0 unless each slot has its own volume. */
  readonly slot: number;
  /** The nodes of the live tasks that have it. */
  readonly nodeIds: Set<string>;
}

/** Pure: the volumes that change so that they list a service as it is now, and those that it needs and that are new. */
export function planUsers(view: StoreView, serviceName: string): Volume[] {
  const found = view.byName("service", serviceName);
  const service = found?.pendingDelete ? undefined : found;
  const needs = service === undefined ? new Map<string, Need>() : needsOf(view, service);
  const changed = new Map<string, Volume>();
  const split = service === undefined ? [] : splitVolumesOf(view, service, needs);
  for (const volume of split) {
    const user = { service: serviceName, slot: 0, isCurrent: false, hasUsed: true, isSplit: true };
    changed.set(volume.id, withUser(volume, user));
  }
  for (const volume of view.all("volume")) {
    const user = volume.users.find((one) => one.service === serviceName);
    if (user === undefined || needs.has(volume.name) || changed.has(volume.id)) continue;
    changed.set(volume.id, released(view, volume, user, service));
  }
  for (const [name, need] of needs) {
    if (service === undefined) break;
    const before = volumeOfUser(view, serviceName, name);
    const [runningOn = ""] = need.nodeIds.size === 1 ? need.nodeIds : [];
    const original = before && originalOf(view, service, before);
    if (before !== undefined && original !== undefined) {
      changed.set(before.id, { ...before, users: [], home: null, hadHome: false });
      // As one that has used the volume, the service loses its tasks on other nodes.
      const user = { service: serviceName, slot: need.slot, isCurrent: true, hasUsed: true };
      changed.set(original.id, withUser(original, user));
      continue;
    }
    const volume = volumeFor(view, service, name, runningOn);
    if (before !== undefined && before.id !== volume.id) {
      changed.set(before.id, without(before, serviceName));
    }
    changed.set(volume.id, joined(view, volume, service, need.slot, runningOn));
  }
  return [...changed.values()].filter((one) => isChanged(view, one));
}

/** Whether the volume differs from the stored one. Decoding adds a marker for each optional field, which does not count. */
export function isChanged(view: StoreView, volume: Volume): boolean {
  const stored = view.get("volume", volume.id);
  if (stored === undefined) return true;
  if (isDeepStrictEqual(volume, stored)) return false;
  return !isDeepStrictEqual(completeObject("volume", volume), completeObject("volume", stored));
}

/**
 * Pure: the volume that a service gets for a name, which may not be stored yet. A service stays with the one that it has
 * used. Otherwise it shares an existing one, unless it runs elsewhere or its constraints keep it from the other users.
 * One that is giving the volume up waits instead of getting an empty one for the meantime.
 */
export function volumeFor(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  name: string,
  runningOn = "",
): Volume {
  const serviceName = service.spec?.annotations?.name ?? "";
  const own = volumeOfUser(view, serviceName, name);
  if (own?.users.some((user) => user.service === serviceName && user.hasUsed)) return own;
  const spec = service.spec?.task ?? null;
  const volumes = view.volumesNamed(name).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const shared =
    runningOn === ""
      ? (volumes.find(({ home }) => home !== null && allows(spec, view.get("node", home.nodeId))) ??
        volumes.find(
          (volume) =>
            isGivingUp(view, service, name) ||
            isOnlyData(view, volume, service) ||
            mayShare(view, withoutGuests(view, volume, service), serviceName, spec) ||
            ((own === undefined || own.id === volume.id) &&
              canMoveForDeploy(view, volume, service)),
        ))
      : (volumes.find(({ home }) => home?.nodeId === runningOn) ??
        volumes.find(({ home, transfer }) => home === null && transfer === null));
  if (shared !== undefined) return shared;
  const id = volumes.some((volume) => volume.id === name) ? `${name}@${serviceName}` : name;
  const ownLabels = ownLabelsOf(view, name);
  const wasDormant = desiredReplicas(service) === 0;
  return (
    view.get("volume", id) ??
    completeObject("volume", { id, name, ownLabels, labels: ownLabels, wasDormant })
  );
}

// Whether the volume can come to a node that the service is allowed on, without being taken from another service.
function mayShare(view: StoreView, volume: Volume, name: string, spec: TaskSpec | null): boolean {
  const others = volume.users.filter(
    ({ service, isCurrent }) => isCurrent && service !== name && stillNames(view, service, volume),
  );
  const specOf = (service: string) => view.byName("service", service)?.spec?.task;
  if (volume.home !== null) {
    const node = view.get("node", volume.home.nodeId);
    // Nobody knows whether the constraints allow a node that was removed, and the data may come back.
    if (node === undefined) return true;
    return !others.some(({ service, hasUsed }) => hasUsed || allows(specOf(service), node));
  }
  const nodesOf = (one: TaskSpec | null | undefined) =>
    [...view.all("node")].filter((node) => allows(one, node));
  const mine = nodesOf(spec);
  return others.every(({ service }) => {
    const theirs = nodesOf(specOf(service));
    return mine.length === 0 || theirs.length === 0 || theirs.some((node) => mine.includes(node));
  });
}

// A guest waits for the owner's data. An empty volume of its own would keep the owner's from that node.
function isOnlyData(
  view: StoreView,
  volume: Volume,
  service: Pick<Service, "id" | "spec">,
): boolean {
  const [owner, stack] = [declaredOwnerOf(volume), stackOfSpec(service.spec)];
  if (owner === "" || volume.home === null || ["", owner].includes(stack)) return false;
  const mount = volumeNamed(taskOfSlot(service, 1), volume.name);
  return (
    mount?.labels[stackLabel] === undefined &&
    ![...view.all("node")].some(
      (node) => allows(service.spec?.task, node) && activeCopyOn(node, volume.name),
    )
  );
}

// Guests do not keep a new service of the owner from its data.
function withoutGuests(view: StoreView, volume: Volume, { spec }: Pick<Service, "spec">): Volume {
  const owner = declaredOwnerOf(volume);
  if (owner === "" || stackOfSpec(spec) !== owner) return volume;
  const isOwn = (name: string) =>
    ["", owner].includes(stackOfSpec(view.byName("service", name)?.spec));
  return { ...volume, users: volume.users.filter(({ service }) => isOwn(service)) };
}

// The record of a user that has just given the volume up may not say so yet.
function stillNames(view: StoreView, serviceName: string, { name }: Volume): boolean {
  const service = view.byName("service", serviceName);
  return (
    service !== undefined && !isGivingUp(view, service, name) && needsOf(view, service).has(name)
  );
}

// The volumes of the live tasks, and of the slots that the service has or would get when it is scaled up from 0.
function needsOf(view: StoreView, service: Service): Map<string, Need> {
  const name = service.spec?.annotations?.name ?? "";
  const replicas = desiredReplicas(service);
  const knownSlots = [...view.all("volume")]
    .flatMap(({ users }) => users.filter((user) => user.service === name))
    .map(({ slot }) => slot)
    .filter((slot) => slot > 0 && (replicas === 0 || slot <= replicas));
  const keptSlots = service.kept?.volumes.map(({ slot }) => slot) ?? [];
  const needs = new Map<string, Need>();
  const add = (task: TaskOfSlot, nodeId?: string): void => {
    if (isBarred(service, task)) return;
    for (const volume of trackedVolumesOf(view, service, task)) {
      const slot = volume.isPerSlot ? task.slot : 0;
      const need = needs.get(volume.name) ?? { slot, nodeIds: new Set() };
      if (nodeId !== undefined) need.nodeIds.add(nodeId);
      needs.set(volume.name, need);
    }
  };
  for (const task of view.tasksOfService(service.id).filter(isLive)) {
    add(task, isPlaced(task) ? task.nodeId : undefined);
  }
  for (const slot of new Set([1, ...knownSlots, ...keptSlots])) add(taskOfSlot(service, slot));
  return needs;
}

// The volumes with a home of which the replicas use their nodes' own copies. The service returns to that home later.
function splitVolumesOf(
  view: StoreView,
  service: Service,
  needs: ReadonlyMap<string, Need>,
): Volume[] {
  if (isBarred(service)) return [];
  return dataVolumesOf(view, service, taskOfSlot(service, 1))
    .filter(({ name }) => !needs.has(name))
    .map(({ name }) => volumeFor(view, service, name))
    .filter(({ home }) => home !== null);
}

// A running task makes its node the home of a volume that has none. That is how an upgrade finds the homes.
function joined(
  view: StoreView,
  volume: Volume,
  service: Service,
  slot: number,
  runningOn: string,
): Volume {
  const name = service.spec?.annotations?.name ?? "";
  const node = volume.transfer === null ? view.get("node", runningOn) : undefined;
  const home =
    volume.home ??
    (node ? { nodeId: node.id, copyId: "", hostname: hostnameOf(node), isNew: false } : null);
  const before = volume.users.find((user) => user.service === name);
  const hasUsed = before?.hasUsed === true || home?.nodeId === runningOn;
  const role = roleFields({
    isReadOnly: volumeNamed(taskOfSlot(service, slot || 1), volume.name)?.isWritable === false,
    isDatabase: isDatabase(service.spec),
  });
  return withUser({ ...volume, home }, { service: name, slot, isCurrent: true, hasUsed, ...role });
}

// False is stored as an absent field, so that most records of older versions need no rewrite.
function roleFields(role: Pick<VolumeUser, "isReadOnly" | "isDatabase">) {
  return {
    ...(role.isReadOnly && { isReadOnly: true }),
    ...(role.isDatabase && { isDatabase: true }),
  };
}

function withUser(volume: Volume, user: VolumeUser): Volume {
  const before = volume.users.find(({ service }) => service === user.service);
  if (before !== undefined) {
    return { ...volume, users: volume.users.map((one) => (one === before ? user : one)) };
  }
  const former = volume.users.filter(({ isCurrent, isSplit }) => !isCurrent && !isSplit);
  const forgotten = former.slice(0, -formerUsersMax);
  return { ...volume, users: [...volume.users.filter((one) => !forgotten.includes(one)), user] };
}

// A service that now uses the volume as a cache writes to other copies too. The home counts as its data only while one
// of its slots stays there. One that has handed the volume over leaves the home to its successor.
function released(
  view: StoreView,
  volume: Volume,
  { service: name, slot, hasUsed, ...role }: VolumeUser,
  service: Service | undefined,
): Volume {
  if (service !== undefined && usesOtherCopies(view, service, slot, volume)) {
    const rest = without(volume, name);
    const isForgotten = rest.users.length === 0 && rest.transfer === null;
    return isForgotten ? { ...rest, home: null, hadHome: false } : rest;
  }
  return withUser(volume, { service: name, slot, hasUsed, isCurrent: false, ...roleFields(role) });
}

function usesOtherCopies(view: StoreView, service: Service, slot: number, volume: Volume): boolean {
  const next = taskOfSlot(service, slot || 1);
  if (!volumeNamed(next, volume.name) || isBarred(service)) return false;
  const isTracked = trackedVolumesOf(view, service, next).some(({ name }) => name === volume.name);
  return !isTracked && !staysOn(view.tasksOfService(service.id), volume.home?.nodeId);
}

// Whether a slot has had a task on the node, and has no live one elsewhere.
function staysOn(tasks: readonly Task[], nodeId: string | undefined): boolean {
  const away = tasks.filter((task) => isPlaced(task) && task.nodeId !== nodeId);
  const elsewhere = new Set(away.map(({ slot }) => slot));
  return tasks.some((task) => task.nodeId === nodeId && !elsewhere.has(task.slot));
}

function without(volume: Volume, service: string): Volume {
  return { ...volume, users: volume.users.filter((user) => user.service !== service) };
}
