import type { NetworkJson } from "../../api/wire/network.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { networkRequests } from "../specs/stack-objects.ts";

/**
 * An error for each network that the model makes internal, but that exists with outside access. A network cannot become
 * internal, because its running tasks would keep their links to the outside.
 */
export function openNetworkErrors(
  stack: string,
  model: StackModel,
  networks: readonly NetworkJson[],
): string[] {
  return networkRequests(stack, model).flatMap(({ Name, Internal, IPAM }) => {
    const existing = networks.find((network) => network.Name === Name);
    if (!Internal || existing?.Internal !== false) return [];
    const subnet = IPAM?.Config?.length ? ", and another subnet" : "";
    return `network ${Name} exists with outside access, and cannot become internal; to move its services to a new network, give it "name: ${Name}_internal" in the file${subnet}; or remove "internal: true"`;
  });
}
