import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { StoreView } from "../../store/store-view.ts";

/** Further nodes are only counted. */
const namedMax = 3;

/** Pure: a warning for each limit of a spec that some nodes would discard. */
export function limitWarnings(view: StoreView, spec: ServiceSpec | null): string[] {
  const { memoryBytes = 0, nanoCpus = 0, pids = 0 } = spec?.task?.resources?.limits ?? {};
  return Object.entries({ memory: memoryBytes, cpu: nanoCpus, pids }).flatMap(([name, limit]) => {
    if (limit <= 0) return [];
    const hosts = [...view.all("node")].flatMap(({ description }) =>
      description?.lackingControllers?.names.includes(name) ? description.hostname : [],
    );
    if (hosts.length === 0) return [];
    const more = hosts.length > namedMax ? ` and ${hosts.length - namedMax} more` : "";
    const where = `${hosts.sort().slice(0, namedMax).join(", ")}${more}`;
    return `the ${name} limit is discarded for tasks on ${where}, where the kernel's cgroup controller "${name}" is off: "skep system doctor" there says how to turn it on`;
  });
}
