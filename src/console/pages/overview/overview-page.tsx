import "./overview.css";
import { useMemo } from "preact/hooks";
import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { NoServices, ServiceTable } from "../lists/services-page.tsx";
import { nodeName } from "../state/cluster.ts";
import { useCluster } from "../state/live.ts";
import { currentCells } from "../state/placement.ts";
import { sortedByName } from "../state/sort.ts";
import { useUsage } from "../state/use-usage.ts";
import { NodeTile } from "./node-tile.tsx";
import { Totals } from "./summary.tsx";

/**
 * Above these node or task counts the grid uses its dense layout. Above the service count, the service table is hidden.
 */
const layoutLimits = { nodes: 15, tasks: 120, services: 12 };

/** Placement and health of all tasks. */
export function OverviewPage() {
  const cluster = useCluster();
  const measured = useUsage();
  const { usage, hosts } = measured;
  const filter = useFilter("Filter tasks");
  const cells = useMemo(() => currentCells(cluster), [cluster]);
  const matching = cells.filter(({ name, text, task }) =>
    filter.matches(name, text, cluster.nodes.get(task.NodeID ?? "")?.Description.Hostname),
  );
  const byNode = Map.groupBy(matching, ({ task }) => task.NodeID ?? "");
  const waiting = byNode.get(""); // tasks without a node
  // Sorting by role first puts "manager" before "worker".
  const nodes = sortedByName(
    cluster.nodes.values(),
    (node) => node.Spec.Role + nodeName(node),
  ).filter((node) => byNode.has(node.ID) || filter.matches(nodeName(node)));
  const dense = nodes.length > layoutLimits.nodes || matching.length > layoutLimits.tasks;
  const services = [...cluster.services.values()];
  const hasServiceTable = services.length > 0 && services.length <= layoutLimits.services;
  return (
    <Page title="Overview" actions={filter.field}>
      <Totals cluster={cluster} cells={cells} usage={usage} />
      <Problems matches={({ Text }) => filter.matches(Text)} />
      {!hasServiceTable && <LoadError of={measured} what="The current usage" />}
      <div class="heading">
        <h2>Placement</h2>
        <p class="row legend muted">
          <Status tone="good" text="running" />
          <Status tone="busy" text="starting" />
          <Status tone="bad" text="failing" />
          <Status tone="idle" text="stopping" />
        </p>
      </div>
      <ul class={dense ? "tiles dense" : "tiles"} aria-label="Nodes and their tasks">
        {nodes.map((node) => (
          <NodeTile
            key={node.ID}
            node={node}
            cells={byNode.get(node.ID) ?? []}
            metrics={hosts.get(node.ID)}
            dense={dense}
          />
        ))}
        {waiting && <NodeTile node={undefined} cells={waiting} dense={dense} />}
      </ul>
      {nodes.length === 0 && !waiting && <Empty>No task, state or node matches the filter.</Empty>}
      {services.length === 0 && <NoServices />}
      {hasServiceTable && (
        <Card title="Services">
          <ServiceTable services={services} measured={measured} />
        </Card>
      )}
    </Page>
  );
}
