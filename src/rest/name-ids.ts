import { specName } from "../model/object-name.ts";
import { hostnameOf } from "../model/volumes/copies.ts";
import type { ClusterApi } from "./backend/cluster-api.ts";
import { noFilters as filters } from "./translate/cluster/list-filters.ts";

/** An object that is named by its id, in a sentence or in the path of a request. */
const reference = /\b(service|network|node|task|secret|config)( |s\/)([0-9a-z]{25})\b/g;
/** Further ids in one message stay as they are. */
const lookupsMax = 8;

/**
 * Replaces the ids in a refusal by names. `cluster` must be limited to the caller's rights: an id stays if the caller may
 * not read its object.
 */
export async function nameIds(message: string, cluster: ClusterApi): Promise<string> {
  const found = new Map(
    [...message.matchAll(reference)].map(([, kind = "", , id = ""]) => [id, kind]),
  );
  const lookups = [...found]
    .slice(0, lookupsMax)
    .map(async ([id, kind]) => [id, await findName(cluster, kind, id).catch(() => "")] as const);
  const names = new Map(await Promise.all(lookups));
  return message
    .replace(reference, (_, kind, separator, id) => kind + separator + (names.get(id) || id))
    .replace(/(?<=service '[^']+') \([0-9a-z]{25}\)/g, "");
}

/** Whether `nameIds` may change the message. */
export function hasIds(message: string): boolean {
  return /\b[0-9a-z]{25}\b/.test(message);
}

// Deployers may list networks and configs, but not get those of other stacks.
async function findName(cluster: ClusterApi, kind: string, ref: string): Promise<string> {
  const hasId = ({ id }: { id: string }) => id === ref;
  switch (kind) {
    case "service":
      return specName((await cluster.getService({ ref })).service?.spec);
    case "secret":
      return specName((await cluster.getSecret({ ref })).secret?.spec);
    case "config":
      return specName(
        (await cluster.listConfigs({ filters, dataBytesMax: 1 })).configs.find(hasId)?.spec,
      );
    case "network":
      return specName((await cluster.listNetworks({ filters })).networks.find(hasId)?.spec);
    case "node": {
      // Hostnames are not unique, and only the id tells a replaced node from its successor.
      const { nodes } = await cluster.listNodes({ filters });
      const hostname = nodes.filter(hasId).map(hostnameOf)[0] ?? "";
      return nodes.filter((node) => hostnameOf(node) === hostname).length === 1 ? hostname : "";
    }
    default: {
      const { task } = await cluster.getTask({ ref });
      if (!task) return "";
      const host = task.nodeId && ((await findName(cluster, "node", task.nodeId)) || task.nodeId);
      if (task.serviceId === "") return `${ref} (a standalone container on node ${host})`;
      return `${task.serviceAnnotations?.name}.${task.slot || host}`;
    }
  }
}
