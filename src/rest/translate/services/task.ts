import type { Network } from "../../../gen/skep/Network.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { TaskJson, TaskStatusJson } from "../../wire/task.ts";
import { genericResourceJson, objectJson } from "../fields/common.ts";
import { nameFor, taskStateNames } from "../fields/enum-names.ts";
import { omitEmpty, omitUndefined } from "../fields/omit-empty.ts";
import { timestampJson } from "../fields/time.ts";
import { clusterNetworkJson } from "../networks/network.ts";
import { portJson } from "./endpoint.ts";
import { taskSpecJson } from "./task-spec.ts";

/** Docker's JSON of a task. Attachments to removed networks, which are missing in `networks`, are omitted. */
export function taskJson(task: Task, networks: ReadonlyMap<string, Network>): TaskJson {
  const attachments = task.networks.flatMap((attachment) => {
    const network = networks.get(attachment.networkId);
    return network === undefined
      ? []
      : [{ Network: clusterNetworkJson(network), Addresses: attachment.addresses }];
  });
  return {
    ...objectJson(task.id, task.meta),
    ...omitEmpty({ Name: task.annotations?.name ?? "" }),
    Labels: task.annotations?.labels ?? {},
    Spec: task.spec === null ? { ForceUpdate: 0, Runtime: "container" } : taskSpecJson(task.spec),
    ...omitEmpty({ ServiceID: task.serviceId, Slot: task.slot, NodeID: task.nodeId }),
    Status: statusJson(task),
    DesiredState: nameFor(taskStateNames, task.desiredState),
    ...omitEmpty<Pick<TaskJson, "NetworksAttachments" | "GenericResources">>({
      NetworksAttachments: attachments,
      GenericResources: task.assignedGenericResources.map(genericResourceJson),
    }),
    ...omitUndefined({
      JobIteration: task.jobIteration === null ? undefined : { Index: task.jobIteration.index },
    }),
    Volumes: null,
  };
}

function statusJson({ status, endpoint }: Task): TaskStatusJson {
  if (status === null) return { State: "new", PortStatus: {} };
  const { container } = status;
  const hostPorts = (status.state === "RUNNING" ? (endpoint?.ports ?? []) : []).filter(
    ({ publishMode, publishedPort }) => publishMode === "HOST" && publishedPort !== 0,
  );
  return {
    Timestamp: timestampJson(status.timestamp),
    State: nameFor(taskStateNames, status.state),
    ...omitEmpty({ Message: status.message, Err: status.err }),
    ...omitUndefined({
      ContainerStatus:
        container === null
          ? undefined
          : {
              ContainerID: container.containerId,
              PID: container.pid,
              ExitCode: container.exitCode,
            },
    }),
    PortStatus: omitEmpty({ Ports: (status.portStatus?.ports ?? hostPorts).map(portJson) }),
  };
}
