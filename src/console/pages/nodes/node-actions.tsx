import type { NodeJson, NodeSpecJson } from "../../../api/wire/node.ts";
import { api } from "../api/daemon.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { navigate } from "../navigation/location.ts";
import { nodeName } from "../state/cluster.ts";
import { useCluster } from "../state/live.ts";
import { updateNode } from "./update-node.ts";

interface Change {
  readonly label: string;
  readonly spec: Partial<NodeSpecJson>;
  readonly effect: string;
  readonly danger?: true;
}

const changes: readonly Change[] = [
  { label: "Activate", spec: { Availability: "active" }, effect: "The node gets new tasks again." },
  {
    label: "Pause",
    spec: { Availability: "pause" },
    effect: "The node keeps its tasks, but gets no new ones.",
  },
  {
    label: "Drain",
    spec: { Availability: "drain" },
    effect:
      "The node's tasks stop, and replicated services start them on other nodes. A task with a volume runs on until its data has been copied.",
    danger: true,
  },
  {
    label: "Promote",
    spec: { Role: "manager" },
    effect: "The node becomes a manager. It stores all secrets and counts towards the quorum.",
  },
  {
    label: "Demote",
    spec: { Role: "worker" },
    effect: "The node becomes a worker and keeps its tasks.",
    danger: true,
  },
];

/** The buttons for the changes that are possible for this node. */
export function NodeActions({ node }: { readonly node: NodeJson }) {
  const { ID, Spec } = node;
  const isConnected = useCluster().daemon?.nodeId === ID;
  // Each change sets one of the two fields. Leave out the changes that are already in effect.
  const possible = changes.filter(
    ({ spec }) => spec.Role !== Spec.Role && spec.Availability !== Spec.Availability,
  );
  return (
    <>
      {possible.map(({ spec, effect, ...button }) => (
        <ConfirmButton
          key={button.label}
          {...button}
          needs={["node.update"]}
          title={`${button.label} ${nodeName(node)}?`}
          action={() => updateNode(ID, () => spec)}
        >
          <p>{effect}</p>
          {isConnected && spec.Role === "worker" && (
            <p class="notice busy">
              The console is connected to this node. You will have to start it again with another
              manager.
            </p>
          )}
        </ConfirmButton>
      ))}
      {node.Status.State === "down" && (
        <ConfirmButton
          label="Remove"
          needs={["node.remove"]}
          title={`Remove ${nodeName(node)}?`}
          danger
          action={() => api.nodes.remove(ID).then(() => navigate("nodes"))}
        >
          <p>To return, the host will have to join the swarm again.</p>
        </ConfirmButton>
      )}
    </>
  );
}
