import { invalidArgument } from "../../base/errors.ts";
import { canonicalIp, isHostAddress, isIpAndPort } from "../../base/ip.ts";
import type { NodeDescription, NodeDescriptionInput } from "../../gen/skep/NodeDescription.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import { isRoute, nodeRoutesMax } from "../../model/networks/node-routes.ts";
import { hostAddressesMax } from "../../model/networks/service-ports.ts";
import { messageCodec } from "../../rpc/load-proto.ts";

/** A generous limit: Linux itself allows only 64 bytes. */
const hostnameMax = 255;
/** Maximum size of the encoded description. Hundreds of labels and named resources need much less. */
const descriptionMaxBytes = 256 * 1024;
/** Maximum length of each text in a task's status, in characters. */
const statusTextMax = 16 * 1024;

const codec = messageCodec<NodeDescriptionInput, NodeDescription>("NodeDescription");

/**
 * Validates what a node reports about itself, because every manager stores it and all nodes get its data path address.
 * Throws INVALID_ARGUMENT.
 */
export function checkDescription(nodeId: string, description: NodeDescription | null): void {
  if (description === null) return;
  const { hostname, dataPathAddress } = description;
  const refuse = (reason: string): never => {
    throw invalidArgument(`description of node ${nodeId}: ${reason}`);
  };
  if (hostname.length > hostnameMax || /\p{Cc}/u.test(hostname)) {
    refuse(`the hostname must have at most ${hostnameMax} characters, and no control characters`);
  }
  const ip = canonicalIp(dataPathAddress);
  if (dataPathAddress !== "" && (ip === undefined || !isHostAddress(ip))) {
    const text = JSON.stringify(dataPathAddress.slice(0, 64));
    refuse(`the data path address ${text} must be the IP address of one host`);
  }
  if (description.movedFrom !== undefined && !isIpAndPort(description.movedFrom))
    refuse("the previous address must be an IP address with a port");
  const ips = description.addresses?.ips ?? [];
  if (ips.length > hostAddressesMax || ips.some((text) => canonicalIp(text) !== text)) {
    refuse(`the host's addresses must be at most ${hostAddressesMax} IP addresses`);
  }
  const defaultIp = description.addresses?.defaultIp;
  if (defaultIp !== undefined && canonicalIp(defaultIp) !== defaultIp)
    refuse("the default address of ports must be an IP address");
  const routes = description.routes?.subnets ?? [];
  if (routes.length > nodeRoutesMax || !routes.every(isRoute))
    refuse(`the host's routes must be at most ${nodeRoutesMax} IPv4 subnets`);
  if ((description.wireguardPort ?? 0) > 65_535) refuse("the WireGuard port must be below 65536");
  const bytes = codec.encode(description).length;
  if (bytes > descriptionMaxBytes) {
    refuse(
      `it has ${bytes} bytes, but at most ${descriptionMaxBytes} are allowed: configure fewer labels for the daemon`,
    );
  }
}

/** Truncates the strings in a task status, because every manager stores them and task listings show them. */
export function boundedStatus(reported: TaskStatus): TaskStatus {
  // Only the allocator may set `fullSubnets`, so discard what the node sent.
  const reason = reported.reason && {
    ...reported.reason,
    kind: truncate(reported.reason.kind),
    fullSubnets: [],
  };
  const status = reason ? { ...reported, reason } : reported;
  const { message, err } = status;
  if (message.length <= statusTextMax && err.length <= statusTextMax) return status;
  return { ...status, message: truncate(message), err: truncate(err) };
}

function truncate(text: string): string {
  return text.length <= statusTextMax ? text : `${text.slice(0, statusTextMax)}…`;
}
