import { formatMemory } from "../../../base/size.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, Page, PropertyList } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { Age, labelTexts } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { nodeName, nodeRole } from "../state/cluster.ts";
import { nodeHealth } from "../state/health.ts";
import { useCluster } from "../state/live.ts";
import { type Cell, currentCells } from "../state/placement.ts";
import { useUsage } from "../state/use-usage.ts";
import { VolumesCard } from "../volumes/volumes-page.tsx";
import { NodeActions } from "./node-actions.tsx";
import { NodeHistory } from "./node-history.tsx";
import { NodeLabels } from "./node-labels.tsx";
import { NodeMeters } from "./node-meters.tsx";

/** A `Cell` is a task with its service and its displayed state. */
const taskColumns: Columns<Cell> = {
  Task: ({ service, task, name }) => (
    <a href={href("services", service.ID, "tasks", task.ID)}>{name}</a>
  ),
  State: ({ tone, text }) => <Status tone={tone} text={text} />,
  Changed: ({ task }) => <Age time={task.Status.Timestamp ?? task.UpdatedAt} />,
  Error: ({ reason }) => reason,
};

/** The page of the node with this ID or hostname. */
export function NodePage({ id }: { readonly id: string }) {
  const cluster = useCluster();
  const measured = useUsage();
  const node =
    cluster.nodes.get(id) ??
    [...cluster.nodes.values()].find((candidate) => nodeName(candidate) === id);
  if (node === undefined) {
    return (
      <Page title="Node not found">
        <Empty>
          The swarm has no node {id}; it may have been removed. See{" "}
          <a href={href("nodes")}>all nodes</a>.
        </Empty>
        <NodeHistory name={id} />
      </Page>
    );
  }
  const { Platform, Resources, Engine } = node.Description;
  const cells = currentCells(cluster).filter(({ task }) => task.NodeID === node.ID);
  const properties = {
    Role: nodeRole(node),
    Availability: node.Spec.Availability,
    Address: node.Status.Addr,
    Cores: (Resources.NanoCPUs ?? 0) / 1e9,
    Memory: formatMemory(Resources.MemoryBytes ?? 0),
    Platform: Platform.OS && `${Platform.OS}/${Platform.Architecture}`,
    Version: Engine.EngineVersion,
    "Engine labels": labelTexts(Engine.Labels).join(", "),
    Message: node.Status.Message,
  };
  const subtitle = (
    <>
      <Status {...nodeHealth(node, cluster.tasks)} />
      <code>{node.ID}</code>
    </>
  );
  return (
    <Page title={nodeName(node)} subtitle={subtitle} actions={<NodeActions node={node} />}>
      <Problems matches={({ ObjectID }) => ObjectID === node.ID} />
      <div class="card node-facts">
        <PropertyList properties={properties} />
        <NodeMeters metrics={measured.hosts.get(node.ID)} />
      </div>
      <LoadError of={measured} what="The current usage" />
      <NodeHistory name={nodeName(node)} id={node.ID} />
      <NodeLabels node={node} />
      <Card title="Tasks">
        {cells.length === 0 ? (
          <p class="muted">No tasks run on this node.</p>
        ) : (
          <Table label="Tasks" rows={cells} keyOf={({ task }) => task.ID} columns={taskColumns} />
        )}
      </Card>
      <VolumesCard of="node" name={node.ID} />
    </Page>
  );
}
