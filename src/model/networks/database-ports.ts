import { findingName } from "../../api/syntax/findings.ts";
import { addressLabel } from "../../api/syntax/port-addresses/address-label.ts";
import { addressesOverlap } from "../../api/syntax/port-addresses/port-address.ts";
import { isPrivateAddress } from "../../base/http/addresses.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { PortConfig } from "../../gen/skep/PortConfig.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { matchesConstraints, parseConstraint } from "../constraint.ts";
import { isDatabase } from "../database.ts";
import { specName } from "../object-name.ts";
import { stackOfSpec } from "../releases.ts";
import { isBound } from "./service-ports.ts";

/** A database's port that is open on a public address, although its spec names no address. */
export interface Exposure {
  /** The name of the change guard's finding. */
  readonly name: string;
  readonly text: string;
  readonly advice: string;
}

/** The published ports that name no address. */
export function unboundPortsOf(spec: ServiceSpec | null): PortConfig[] {
  return spec?.endpoint?.ports.filter((port) => !isBound(port)) ?? [];
}

/** Describes the first of these unbound ports that a node serves on a public address, if the spec is a database's. */
export function exposureOf(
  spec: ServiceSpec,
  ports: readonly PortConfig[],
  nodes: Iterable<Node>,
): Exposure | undefined {
  if (ports.length === 0 || !isDatabase(spec)) return undefined;
  const constraints = spec.task?.placement?.constraints.map(parseConstraint) ?? [];
  const [service, prefix] = [specName(spec), `${stackOfSpec(spec)}_`];
  for (const node of nodes) {
    const address = publicAddressOf(node);
    const mayRunTasks = matchesConstraints(constraints, node);
    const port = ports.find(({ publishMode }) => publishMode === "INGRESS" || mayRunTasks);
    if (address === undefined || port === undefined) continue;
    const number = port.publishedPort || port.targetPort;
    const protocol = port.protocol === "TCP" ? "" : `/${port.protocol.toLowerCase()}`;
    const bound = `127.0.0.1:${number}:${port.targetPort}${protocol}`;
    const label = `${addressLabel}=127.0.0.1:${number}${protocol}`;
    return {
      name: findingName(
        "port",
        service.startsWith(prefix) ? service.slice(prefix.length) : service,
      ),
      text: `port ${port.targetPort} of database ${service} is open to the internet, at ${address} on node ${node.description?.hostname}`,
      advice: `publish it as ${bound}, or with 0.0.0.0 if it is meant to be public; with Docker's tools, publish port ${number} and add the service label ${label}`,
    };
  }
  return undefined;
}

function publicAddressOf({ description }: Node): string | undefined {
  const { ips = [], defaultIp } = description?.addresses ?? {};
  return ips.find((ip) => !isPrivateAddress(ip) && addressesOverlap(ip, defaultIp));
}
