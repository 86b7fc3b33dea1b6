import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { TableCard } from "../components/table.tsx";
import { labelTexts, Tags } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { nodeName, nodeRole } from "../state/cluster.ts";
import { nodeHealth } from "../state/health.ts";
import { useCluster } from "../state/live.ts";
import { currentCells } from "../state/placement.ts";
import { sortedByName } from "../state/sort.ts";
import { useUsage } from "../state/use-usage.ts";
import { NodeMeters } from "./node-meters.tsx";

export function NodesPage() {
  const cluster = useCluster();
  const measured = useUsage();
  const { field, matches } = useFilter("Filter nodes");
  const tasks = Map.groupBy(currentCells(cluster), ({ task }) => task.NodeID);
  const nodes = sortedByName(cluster.nodes.values(), nodeName).filter((node) =>
    matches(
      nodeName(node),
      nodeRole(node),
      node.Spec.Role,
      nodeHealth(node, cluster.tasks).text,
      node.Status.Addr,
      ...labelTexts(node.Spec.Labels),
    ),
  );
  return (
    <Page title="Nodes" actions={field}>
      <Problems
        matches={(problem) => ["node", "swarm"].includes(problem.Object) && matches(problem.Text)}
      />
      <LoadError of={measured} what="The current usage" />
      {nodes.length === 0 && <Empty>No node matches the filter.</Empty>}
      <TableCard
        label="Nodes"
        rows={nodes}
        keyOf={({ ID }) => ID}
        columns={{
          Name: (node) => <a href={href("nodes", node.ID)}>{nodeName(node)}</a>,
          State: (node) => <Status {...nodeHealth(node, cluster.tasks)} />,
          Role: nodeRole,
          Address: (node) => node.Status.Addr,
          Tasks: ({ ID }) => tasks.get(ID)?.length ?? 0,
          Labels: ({ Spec }) => <Tags texts={labelTexts(Spec.Labels)} />,
          Host: (node) => <NodeMeters metrics={measured.hosts.get(node.ID)} />,
        }}
      />
    </Page>
  );
}
