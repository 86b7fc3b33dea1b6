import type { OptionKey } from "../../api/syntax/compose-labels.ts";
import { defined } from "../../base/defined.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { parseDeviceRule } from "../../model/containers/host-options.ts";
import { offersOf } from "../../model/containers/privileges/requirements.ts";
import { hasOptions, optionOf, throttlesOf } from "../../model/task-options.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";

/** The container with the limits and namespaces that the task's labels ask for. Throws FAILED_PRECONDITION. */
export function withOptions(
  { spec }: Task,
  node: NodeDescription,
  container: ContainerSpec,
): ContainerSpec {
  if (!hasOptions(spec)) return container;
  const numberOption = (key: OptionKey) => {
    const text = optionOf(spec, key);
    return text === undefined ? undefined : Number(text);
  };
  const { remapsUsers, allowsPrivileged, allowsDevices } = offersOf(node);
  const hostUsers = optionOf(spec, "userns_mode") !== undefined;
  if (hostUsers && remapsUsers && !allowsPrivileged) {
    throw failedPrecondition(
      `userns_mode: host needs --allow-privileged on ${node.hostname}, which has --userns-remap`,
    );
  }
  const rules = allowsDevices ? optionOf(spec, "device_cgroup_rules")?.split(",") : undefined;
  const swapBytes = numberOption("memswap_limit");
  const { resources, hostNamespaces = [], hostOptions } = container;
  return {
    ...container,
    resources: {
      ...resources,
      ...defined({
        cpuShares: numberOption("cpu_shares"),
        cpusetCpus: optionOf(spec, "cpuset"),
        memoryReservationBytes: numberOption("mem_reservation"),
        // This total must not be below the memory limit, which for a task of `service run` is higher than its
        // service's. A negative value means unlimited.
        memorySwapBytes:
          swapBytes === undefined || swapBytes < 0
            ? swapBytes
            : Math.max(swapBytes, resources.memoryBytes ?? 0),
      }),
    },
    hostNamespaces: [
      ...hostNamespaces,
      ...(["ipc", "uts"] as const).filter((key) => optionOf(spec, key)),
    ],
    hostOptions: {
      ...hostOptions,
      ...defined({
        swappiness: numberOption("mem_swappiness"),
        throttles: throttlesOf(spec),
        deviceRules: rules?.flatMap((text) => parseDeviceRule(text) ?? []),
      }),
      ...(hostUsers && { hostUsers }),
      ...(optionOf(spec, "cgroup") && { hostCgroups: true }),
    },
  };
}
