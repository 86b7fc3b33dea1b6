import { cidrContains, familyOf, type IpFamily, isAddress, parseCidr } from "../../base/cidr.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import type { AttachNetworkRequest } from "../../gen/skep/AttachNetworkRequest.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { TaskInput } from "../../gen/skep/Task.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { isTerminal } from "../../model/task-state.ts";
import { toTimestamp } from "../../model/time.ts";
import type { StoreView } from "../../store/store-view.ts";
import { resolve } from "../common/resolve.ts";
import { aliasesOfServices } from "./service-names.ts";

/** A node's request to attach one of its containers to a network. */
export type AttachmentRequest = Omit<AttachNetworkRequest, "sessionId">;

const attachmentsOfNodeMax = 1_000;
const aliasesMax = 100;
const nameLengthMax = 255;

/**
 * Creates the task that represents a container on a network. Throws NOT_FOUND, PERMISSION_DENIED for a network that is
 * not attachable, INVALID_ARGUMENT, and RESOURCE_EXHAUSTED when the node has 1,000 attachments. The messages are
 * Docker's.
 */
export function planAttachment(
  view: StoreView,
  nodeId: string,
  request: AttachmentRequest,
  newTask: { readonly id: string; readonly nowMs: number },
): {
  readonly task: TaskInput;
  readonly network: Network;
  /** Aliases that the container does not get, because a service on the network has them. */
  readonly refusedAliases: string[];
} {
  const network = resolve(view, "network", request.network);
  if (network.spec?.attachable !== true) {
    throw new ClusterError(
      "PERMISSION_DENIED",
      `network ${request.network} not manually attachable`,
    );
  }
  if (!isOverlay(network)) {
    throw invalidArgument(
      `network ${request.network} is for services only: give standalone containers a ${network.spec.driver?.name} network without --scope swarm`,
    );
  }
  const { containerId, containerName, aliases, address, address6 = "" } = request;
  checkNames(request);
  checkAddress(network, address, 4);
  checkAddress(network, address6, 6);
  checkAttachmentCount(view, nodeId);
  const refusedAliases = aliasesOfServices(view, network, aliases);
  const task: TaskInput = {
    id: newTask.id,
    nodeId,
    spec: {
      attachment: { containerId, containerName },
      networks: [
        {
          target: network.id,
          aliases: aliases.filter((alias) => !refusedAliases.includes(alias)),
          addresses: [address, address6].filter((ip) => ip !== ""),
        },
      ],
    },
    status: { state: "NEW", timestamp: toTimestamp(newTask.nowMs), message: "created" },
    desiredState: "RUNNING",
  };
  return { task, network, refusedAliases };
}

function checkNames({ containerId, containerName, aliases }: AttachmentRequest): void {
  if (!/^[0-9a-f]{64}$/.test(containerId)) {
    throw invalidArgument(`"${containerId}" is not the id of a container`);
  }
  if (aliases.length > aliasesMax) {
    const text = `container ${containerName}: ${aliases.length} aliases on a network; ${aliasesMax} at most`;
    throw invalidArgument(text);
  }
  const invalidName = [containerName, ...aliases].find(
    (name) => name === "" || name.length > nameLengthMax,
  );
  if (invalidName !== undefined) {
    const text = `"${invalidName.slice(0, 64)}" is not a name for a network: give 1 to ${nameLengthMax} characters`;
    throw invalidArgument(text);
  }
}

// Reject an impossible address now instead of waiting for the allocator.
function checkAddress(network: Network, address: string, family: IpFamily): void {
  if (address === "") return;
  const all = (network.ipam?.configs ?? []).map(({ subnet }) => subnet);
  const subnets = all.filter((subnet) => familyOf(subnet) === family);
  // If the network has no subnets yet, only the allocator can decide.
  const mayFit =
    all.length === 0 || subnets.some((subnet) => cidrContains(parseCidr(subnet), address));
  if (!isAddress(address, family) || !mayFit) {
    const listed = subnets.join(", ") || `no IPv${family} subnet`;
    throw invalidArgument(
      `no configured subnet contains IP address ${address}: network ${network.spec?.annotations?.name ?? network.id} has ${listed}`,
    );
  }
}

function checkAttachmentCount(view: StoreView, nodeId: string): void {
  const live = view
    .tasksOfNode(nodeId)
    .filter((task) => isAttachment(task) && !isTerminal(task.status?.state ?? "NEW"));
  if (live.length < attachmentsOfNodeMax) return;
  throw new ClusterError(
    "RESOURCE_EXHAUSTED",
    `node ${nodeId} has ${live.length} standalone containers on networks of the swarm, which is the maximum; stop some, or use another node`,
  );
}
