import { hostname } from "node:os";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { NodeOffers } from "../../gen/skep/NodeOffers.ts";
import type { Shortage } from "../../gen/skep/Shortage.ts";
import { describeNode } from "../../worker/node-description.ts";
import { volumeDriverNames } from "../../worker/volumes/plugins/plugin-files.ts";
import type { DaemonConfig } from "../config/config.ts";
import type { CurrentIdentity } from "../keys/current-identity.ts";

/** What the node reports about itself to the manager. */
export function describeThisNode(node: {
  readonly config: Pick<
    DaemonConfig,
    "execRoot" | "labels" | "genericResources" | "wireguardPort" | "systemReserved" | "tls"
  >;
  readonly identity: Pick<CurrentIdentity, "trust">;
  readonly dataPathAddress: string;
  readonly isShuttingDown: boolean;
  readonly login: NodeDescription["login"];
  readonly lackingControllers: readonly string[];
  readonly shortages: readonly Shortage[];
  readonly offers: NodeOffers;
}): NodeDescription {
  const { config, identity, dataPathAddress, isShuttingDown } = node;
  const description = describeNode({
    hostname: hostname(),
    labels: config.labels,
    wireguardPort: config.wireguardPort,
    dataPathAddress,
    isShuttingDown,
    lackingControllers: node.lackingControllers,
    shortages: node.shortages,
    reserved: config.systemReserved,
    genericResources: config.genericResources,
    volumeDrivers: volumeDriverNames(config.execRoot),
    trust: identity.trust(),
  });
  return {
    ...description,
    ...(node.login && { login: node.login }),
    offers: node.offers,
    ...(config.tls && { apiCertificate: config.tls.facts }),
  };
}
