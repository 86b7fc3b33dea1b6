import type { VolumeInfo } from "../../../gen/skep/VolumeInfo.ts";
import { stackLabel } from "../../../model/validate/annotations.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import type { Need } from "../refusal.ts";
import type { Deployer } from "./deployer.ts";
import { readStackNames } from "./judge-service.ts";
import type { StackNames } from "./stack-names.ts";

/** What a deployer may do with the cluster's volumes: see, move, choose, back up, restore and remove those of the own stacks. */
export function stackVolumes(cluster: ClusterApi, deployer: Deployer): Partial<ClusterApi> {
  return {
    async listVolumes(request) {
      const { volumes } = await cluster.listVolumes(request);
      const names = await readStackNames(cluster, deployer);
      const needs = (volume: VolumeInfo) => volumeNeeds("access", volume, names);
      const own = volumes.filter((volume) => deployer.has(needs(volume)));
      if (request.ref && own.length === 0) deployer.require(volumes.flatMap(needs));
      return { volumes: own };
    },
    async moveVolume(request) {
      const ref = await ownVolume(cluster, deployer, request.ref);
      const { volumes } = await cluster.listVolumes({ ref: "" });
      const names = await readStackNames(cluster, deployer);
      deployer.require(movingWith(ref, volumes).flatMap((one) => volumeNeeds("move", one, names)));
      return cluster.moveVolume({ ...request, ref });
    },
    useVolume: async (request) =>
      cluster.useVolume({ ...request, ref: await ownVolume(cluster, deployer, request.ref) }),
    backUpVolume: async ({ ref }) =>
      cluster.backUpVolume({ ref: await ownVolume(cluster, deployer, ref) }),
    getBackupStatus: async ({ ref }) =>
      cluster.getBackupStatus({ ref: await ownVolume(cluster, deployer, ref) }),
    async restoreVolume(request) {
      for (const { ref } of [request, ...(request.companions ?? [])])
        await ownVolume(cluster, deployer, ref);
      return await cluster.restoreVolume(request);
    },
    removeVolume: async (request) =>
      cluster.removeVolume({ ...request, ref: await ownVolume(cluster, deployer, request.ref) }),
  };
}

/** Throws a Refusal unless all that `ref` names belongs to the user's stacks. Resolves with `ref`. */
export async function ownVolume(
  cluster: ClusterApi,
  deployer: Deployer,
  ref = "",
): Promise<string> {
  const { volumes } = await cluster.listVolumes({ ref });
  const names = await readStackNames(cluster, deployer);
  deployer.require(volumes.flatMap((volume) => volumeNeeds("change", volume, names)));
  return ref;
}

// A deployer can give the label of a stack only to the own volumes, so it counts before the name.
function volumeNeeds(verb: string, { id, labels }: VolumeInfo, names: StackNames): Need[] {
  const action = `${verb} the volume ${id}`;
  const [name = "", ...service] = id.split("@");
  const labelled = labels[stackLabel];
  const owners = [labelled ? [labelled] : names.owners(name), ...service.map(names.owners, names)];
  if (owners.some((stacks) => stacks.length === 0)) return [{ right: "admin", action }];
  return owners.flat().map((stack) => ({ right: `deploy=${stack}`, action }));
}

// The volumes of one service move together, and take the other services that use them along.
function movingWith(id: string, volumes: readonly VolumeInfo[]): VolumeInfo[] {
  const tracked = volumes.filter(({ policy }) => policy === "follow" || policy === "stay");
  const group = new Set(tracked.filter((volume) => volume.id === id));
  for (const { users } of group) {
    for (const other of tracked)
      if (other.users.some((user) => users.includes(user))) group.add(other);
  }
  return [...group];
}
