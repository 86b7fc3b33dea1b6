import { formatMemory } from "../../../base/size.ts";
import { none } from "../components/values.tsx";
import type { Cluster } from "../state/cluster.ts";
import type { Cell } from "../state/placement.ts";
import { useServiceHealth } from "../state/use-problems.ts";
import type { UsageById } from "../state/use-usage.ts";

interface Props {
  readonly cluster: Cluster;
  readonly cells: readonly Cell[];
  readonly usage: UsageById;
}

/** The totals of the cluster. */
export function Totals({ cluster, cells, usage }: Props) {
  const ready = [...cluster.nodes.values()].filter(({ Status }) => Status.State === "ready");
  const services = [...cluster.services.values()].map(useServiceHealth());
  const measured = ready.flatMap(({ ID }) => usage.get(ID) ?? []);
  const capacity = ready.map(({ Description }) => Description.Resources);
  // Each total is [part, whole]. The tone "idle" means stopped on purpose or finished, which is not a fault.
  const totals = {
    "Nodes ready": [ready.length, cluster.nodes.size],
    "Services healthy": [
      services.filter(({ tone }) => tone === "good" || tone === "idle").length,
      services.length,
    ],
    "Tasks running": [
      cells.filter(({ tone }) => tone === "good").length,
      cells.filter(({ tone }) => tone !== "idle").length,
    ],
    "Cores used by tasks": [
      measured.length > 0 ? sum(measured, ({ CPUs }) => CPUs).toFixed(2) : none,
      sum(capacity, ({ NanoCPUs }) => NanoCPUs) / 1e9,
    ],
    "Memory used by tasks": [
      measured.length > 0 ? formatMemory(sum(measured, ({ MemoryBytes }) => MemoryBytes)) : none,
      formatMemory(sum(capacity, ({ MemoryBytes }) => MemoryBytes)),
    ],
  };
  const isBad: Readonly<Record<string, boolean>> = {
    "Nodes ready": ready.length < cluster.nodes.size,
    "Services healthy": services.some(({ tone }) => tone === "bad"),
    "Tasks running": cells.some(({ tone }) => tone === "bad"),
  };
  return (
    <dl class="totals muted">
      {Object.entries(totals).map(([name, [part, whole]]) => (
        <div key={name} class={isBad[name] ? "bad" : undefined}>
          <dt>{name}</dt>
          <dd>
            <strong>{part}</strong> of {whole}
          </dd>
        </div>
      ))}
    </dl>
  );
}

function sum<T>(items: readonly T[], amountOf: (item: T) => number | undefined): number {
  return items.reduce((total, item) => total + (amountOf(item) ?? 0), 0);
}
