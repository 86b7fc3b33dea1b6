import { formatMemory } from "../../base/size.ts";
import { Card } from "../components/page.tsx";
import { none } from "../components/values.tsx";
import { href } from "../shell/location.ts";
import { type Cluster, nodeName } from "../state/cluster.ts";
import { nodeHealth, serviceHealth } from "../state/health.ts";
import type { UsageById } from "../state/use-usage.ts";
import { type Cell, groupBy } from "./placement.ts";

/** Further problems are only counted. */
const problemsMax = 6;

interface Props {
  readonly cluster: Cluster;
  readonly cells: readonly Cell[];
}

/** The totals of the cluster. */
export function Totals({ cluster, cells, usage }: Props & { readonly usage: UsageById }) {
  const ready = [...cluster.nodes.values()].filter(({ Status }) => Status.State === "ready");
  const services = [...cluster.services.values()].map((each) => serviceHealth(each, cluster.tasks));
  const measured = ready.flatMap(({ ID }) => usage.get(ID) ?? []);
  const capacity = ready.map(({ Description }) => Description.Resources);
  const totals = {
    "Nodes ready": [ready.length, cluster.nodes.size],
    "Services settled": [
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
  return (
    <dl class="totals muted">
      {Object.entries(totals).map(([name, [part, whole]]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            <strong>{part}</strong> of {whole}
          </dd>
        </div>
      ))}
    </dl>
  );
}

/** The nodes and services that have a problem, each with its reason. */
export function Attention({ cluster, cells }: Props) {
  const failing = groupBy(
    cells.filter(({ tone }) => tone === "bad"),
    ({ service }) => service.ID,
  );
  const ofNodes = [...cluster.nodes.values()].flatMap((node) => {
    const { tone, text } = nodeHealth(node);
    const reason = [`The node is ${text}`, node.Status.Message].filter(Boolean).join(": ");
    return tone === "bad" ? [{ link: href("nodes", node.ID), name: nodeName(node), reason }] : [];
  });
  const ofServices = [...cluster.services.values()].flatMap(({ ID, Spec, UpdateStatus }) => {
    const [cell] = failing.get(ID) ?? [];
    const paused = UpdateStatus?.State?.endsWith("paused") ? UpdateStatus.Message : undefined;
    const reason = cell?.reason ?? cell?.text ?? paused;
    return reason === undefined ? [] : [{ link: href("services", ID), name: Spec.Name, reason }];
  });
  const problems = [...ofNodes, ...ofServices];
  if (problems.length === 0) return null;
  return (
    <Card title="Needs attention">
      {problems.slice(0, problemsMax).map(({ link, name, reason }) => (
        <p key={link} class="row">
          <span class="mark bad" />
          <a href={link}>
            <strong>{name}</strong>
          </a>
          <span class="muted">{reason}</span>
        </p>
      ))}
      {problems.length > problemsMax && (
        <p class="muted">and {problems.length - problemsMax} more</p>
      )}
    </Card>
  );
}

function sum<T>(items: readonly T[], amountOf: (item: T) => number | undefined): number {
  return items.reduce((total, item) => total + (amountOf(item) ?? 0), 0);
}
