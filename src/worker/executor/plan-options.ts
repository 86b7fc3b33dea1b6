import { defined } from "../../base/defined.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { hasOptions, optionOf } from "../../model/task-options.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";
import type { OptionKey } from "../../syntax/compose-labels.ts";

/** Pure: the container with the limits and namespaces that the task's labels ask for. */
export function withOptions({ spec }: Task, container: ContainerSpec): ContainerSpec {
  if (!hasOptions(spec)) return container;
  const number = (key: OptionKey) => {
    const text = optionOf(spec, key);
    return text === undefined ? undefined : Number(text);
  };
  const swapBytes = number("memswap_limit");
  const { resources, hostNamespaces = [], hostOptions } = container;
  return {
    ...container,
    resources: {
      ...resources,
      ...defined({
        cpuShares: number("cpu_shares"),
        cpusetCpus: optionOf(spec, "cpuset"),
        memoryReservationBytes: number("mem_reservation"),
        // A task of `service run` has a higher memory limit than its service.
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
      ...defined({ swappiness: number("mem_swappiness") }),
      ...(optionOf(spec, "cgroup") && { hostCgroups: true }),
    },
  };
}
