import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { Kept } from "../../../../gen/skep/Kept.ts";
import type { KeptVolume } from "../../../../gen/skep/KeptVolume.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isFeatureAvailable } from "../../../../model/features/availability.ts";
import {
  type DataOwner,
  destinationMountOf,
  managedVolumesOf,
} from "../../../../model/managed/managed-volumes.ts";
import { allNodesCopy, partnersOf } from "../../../../model/managed/shared-copies.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { mountsVolume } from "../../../../model/volumes/giving-up.ts";
import { taskOfSlot, volumeOfMount } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hostnamesMax, nothingKept } from "./plan-managed.ts";

/** Pure: updates a service's volume records with its hostnames, and with the managed volumes whose data moves into them. */
export function planRecords(view: StoreView, service: Service | undefined): Volume[] {
  if (!service || service.pendingDelete) return [];
  const [kept, partners] = [service.kept ?? nothingKept, partnersOf(view, service.spec)];
  if (!service.kept && partners.length === 0) return [];
  const name = service.spec?.annotations?.name;
  const withDestinations = (owner: DataOwner, volumes: readonly KeptVolume[]) =>
    volumes.flatMap((managed) => withDestination(view, owner, managed) ?? []);
  const ofPartner = (partner: DataOwner) =>
    withDestinations(partner, managedVolumesOf(view, partner, taskOfSlot(partner, 1)));
  // An older manager would forget where the data has gone.
  const leaving = isFeatureAvailable(view, "kept-state")
    ? [...withDestinations(service, kept.volumes), ...partners.flatMap(ofPartner)]
    : [];
  return [...view.all("volume")].flatMap((volume) => {
    const before = volume.kept ?? nothingKept;
    const user = volume.users.find(
      (candidate) => candidate.isCurrent && candidate.service === name,
    );
    const hostnames = kept.hostnames.filter(
      ({ slot }) => user && (user.slot === 0 || slot === `${name}.${user.slot}`),
    );
    const isDestination = ({ heir }: KeptVolume) =>
      user !== undefined && heir?.name === volume.name;
    const others = leaving
      .filter(({ heir }) => heir?.name !== volume.name)
      .map((managed) => managed.name);
    // An item keeps its place when it is replaced, so that two services with one volume do not take turns for ever.
    const volumes = lastOfEach(
      [...before.volumes, ...leaving.filter(isDestination)],
      (managed) => managed.name,
    );
    const slots = lastOfEach([...before.hostnames, ...hostnames], ({ slot }) => slot);
    const after: Kept = {
      superseded: [],
      volumes: volumes.filter((managed) => !others.includes(managed.name)),
      hostnames: slots.slice(0, hostnamesMax),
    };
    return isDeepStrictEqual(before, after) ? [] : { ...volume, kept: after };
  });
}

// Tasks go on using the destination after its mount is removed, so it must be a volume that any deployer of the stack may mount.
function withDestination(
  view: StoreView,
  service: DataOwner,
  kept: KeptVolume,
): KeptVolume | undefined {
  const task = taskOfSlot({ id: service.id, spec: service.spec }, kept.slot);
  const mount = destinationMountOf(task, kept.name);
  if (mount === undefined) return undefined;
  const named = volumeOfMount(task, mount);
  const stack = stackOfSpec(service.spec);
  if (named?.labels[stackLabel] !== stack || isNeededByName(view, service, kept)) return undefined;
  // A rollback would give such a volume back to the service that has had it.
  const users = view.volumesNamed(named.name).flatMap((volume) => volume.users);
  if (users.some((user) => user.hasUsed && user.service !== service.spec?.annotations?.name))
    return undefined;
  const heir = { name: named.name, subpath: mount.volume?.subpath ?? "" };
  return { ...kept, labels: { [stackLabel]: stack }, heir, isRetry: false };
}

// Only the service itself is redirected from a `- /data` to the destination, and only on nodes with "shared-copies".
function isNeededByName(view: StoreView, own: DataOwner, { name }: KeptVolume): boolean {
  const isRedirected = allNodesCopy(view);
  return [...view.all("service")]
    .filter(({ id }) => id !== own.id || !isRedirected)
    .some(({ id, spec, previousSpec }) =>
      [spec, previousSpec].some((version) => mountsVolume({ id, spec: version }, name)),
    );
}
