import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { RestoreVolumeRequestInput } from "../../../gen/skep/RestoreVolumeRequest.ts";
import type { VolumeInfo } from "../../../gen/skep/VolumeInfo.ts";
import { declaredOwnerOf } from "../../../model/volumes/owner.ts";
import type { VolumeBackup } from "../../../platform/backups/model/backup-series.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { type RequiredRight, requiresAdmin } from "../refusal.ts";
import { readStackNames } from "./authorize-service.ts";
import type { Deployer } from "./deployer.ts";
import type { StackNames } from "./stack-names.ts";
import type { StackView } from "./stack-view.ts";

/** The volume calls of a deployer: move, use, back up, restore and remove, limited to the deployer's stacks. */
export function stackVolumes(cluster: ClusterApi, deployer: Deployer): Partial<ClusterApi> {
  return {
    async moveVolume(request) {
      const ref = await authorizeVolume(cluster, deployer, request.ref);
      const names = await readStackNames(cluster, deployer);
      deployer.require(
        volumesMovingWith(ref, names).flatMap((volume) => rightsForVolume("move", volume, names)),
      );
      return cluster.moveVolume({ ...request, ref });
    },
    useVolume: async (request) =>
      cluster.useVolume({ ...request, ref: await authorizeVolume(cluster, deployer, request.ref) }),
    async cloneCopy(request) {
      const { ref = "", into = "" } = request;
      const names = await readStackNames(cluster, deployer);
      deployer.require([
        ...rightsForVolumeId("read the copies of", ref, "", names),
        ...rightsForVolumeId("change", into, "", names),
      ]);
      return cluster.cloneCopy(request);
    },
    backUpVolume: async ({ ref }) =>
      cluster.backUpVolume({ ref: await authorizeVolume(cluster, deployer, ref) }),
    restoreVolume: async (request) =>
      cluster.restoreVolume(await authorizeRestore(cluster, deployer, request)),
    async getRestorePlan(request) {
      const { volumes } = await cluster.getRestorePlan(
        await authorizeRestore(cluster, deployer, request),
      );
      const names = await readStackNames(cluster, deployer);
      const isVisible = (service: string) => !names.isOfOtherStack(service);
      return {
        volumes: volumes.map(({ ref, services }) => ({
          ref,
          services: services.filter(isVisible),
        })),
      };
    },
    verifyVolume: async (request) =>
      cluster.verifyVolume({
        ...request,
        ref: await authorizeVolume(cluster, deployer, request.ref),
      }),
    removeVolume: async (request) =>
      cluster.removeVolume({
        ...request,
        ref: await authorizeVolume(cluster, deployer, request.ref),
      }),
  };
}

/**
 * Drops the companions (volumes restored together with this one) that the user may not change. Throws a Refusal instead
 * if the user has explicitly confirmed them.
 */
async function authorizeRestore(
  cluster: ClusterApi,
  deployer: Deployer,
  request: RestoreVolumeRequestInput,
): Promise<RestoreVolumeRequestInput> {
  const names = await readStackNames(cluster, deployer);
  const needs = ({ ref = "" }) => rightsForVolumeId("change", ref, request.stack ?? "", names);
  const { companions = [], isConfirmed } = request;
  const required = isConfirmed ? [request, ...companions] : [request];
  deployer.require(required.flatMap(needs));
  // The leader refuses the restore if a dropped companion is required.
  return { ...request, companions: companions.filter((other) => deployer.has(needs(other))) };
}

/** Throws a Refusal unless every volume that matches `ref` belongs to the user's stacks. Resolves with `ref`. */
async function authorizeVolume(cluster: ClusterApi, deployer: Deployer, ref = ""): Promise<string> {
  const { volumes } = await cluster.listVolumes({ ref });
  const names = await readStackNames(cluster, deployer);
  deployer.require(volumes.flatMap((volume) => rightsForVolume("change", volume, names)));
  return ref;
}

/**
 * Lists the backups of a volume, even a removed one, that the user may read. A backup belongs to the stack that owned
 * the volume at the time, so creating a volume of the same name gives no access. Throws a Refusal for another stack's
 * volume.
 */
export async function listPermittedBackups(
  cluster: ClusterApi,
  view: StackView,
  id: string,
  list: () => Promise<readonly VolumeBackup[]>,
): Promise<VolumeBackup[]> {
  const names = await readStackNames(cluster, view.deployer);
  // Without a stack, the owner follows from the existing volume, or else from the volume's name.
  const needs = (stack = "") => rightsForVolumeId("read the backups of", id, stack, names);
  if (names.volumes.some((volume) => volume.id === id)) view.require(needs());
  const permitted = (await list()).filter(({ isForeign, stack = "" }) => {
    if (isForeign) return false; // made by another swarm
    if (stack !== "" && !view.includes(stack)) return false;
    return view.has(needs(stack));
  });
  // Refuse instead of returning an empty list, unless the volume's name belongs to the user.
  if (permitted.length === 0) view.require(needs());
  return permitted;
}

/** If the volume no longer exists, `lastStack` takes the place of its stack label. */
export function rightsForVolumeId(
  verb: string,
  id: string,
  lastStack: string,
  names: StackNames,
): RequiredRight[] {
  const existing = names.volumes.filter((volume) => volume.id === id);
  const volumes = existing.length > 0 ? existing : [{ id, labels: { [stackLabel]: lastStack } }];
  return volumes.flatMap((volume) => rightsForVolume(verb, volume, names));
}

/** Requires the deploy right for the volume's recorded owner, or else for the stack that prefixes its name. */
export function rightsForVolume(
  verb: string,
  { id, labels, ownerStack }: Pick<VolumeInfo, "id" | "labels" | "ownerStack">,
  names: StackNames,
): RequiredRight[] {
  const action = `${verb} the volume ${id}`;
  // An ID may have the form NAME@SERVICE. The right for the service's stack is then required too.
  const [name = "", ...services] = id.split("@");
  const recordedOwner = declaredOwnerOf({ labels }) || ownerStack;
  const volumeOwners = recordedOwner ? [recordedOwner] : names.owners(name);
  const owners = [volumeOwners, ...services.map((service) => names.owners(service))];
  if (owners.some((stacks) => stacks.length === 0)) return [requiresAdmin(action)];
  return owners.flat().map((stack) => ({ right: `deploy=${stack}`, action }));
}

// A service's volumes move together, and so do the volumes of services that share one of them (`users`), transitively.
// Services of other stacks only follow, and do not add their volumes to the group.
function volumesMovingWith(id: string, names: StackNames): VolumeInfo[] {
  const tracked = names.volumes.filter(({ policy }) => policy === "follow" || policy === "stay");
  const group = new Set(tracked.filter((volume) => volume.id === id));
  // The loop also visits the volumes that it adds to the set.
  for (const { users, labels } of group) {
    const ownServices = users.filter((user) => !names.isOfOtherStack(user));
    // An undeclared volume that only other stacks use has no own services, so all of its users count.
    const moving = ownServices.length > 0 || declaredOwnerOf({ labels }) ? ownServices : users;
    for (const other of tracked)
      if (other.users.some((user) => moving.includes(user))) group.add(other);
  }
  return [...group];
}
