import type { NodeJson, NodeSpecJson } from "../../../api/wire/node.ts";
import { callConsole } from "../api/client.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { navigate } from "../navigation/location.ts";
import { nodeName } from "../state/cluster.ts";
import { useCluster } from "../state/live.ts";
import { DrainButton } from "./drain-button.tsx";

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
      <DrainButton node={node} />
      {possible.map(({ spec, effect, ...button }) => (
        <ConfirmButton
          key={button.label}
          {...button}
          needs={["node.update"]}
          title={`${button.label} ${nodeName(node)}?`}
          action={() =>
            callConsole("/console/node/update", {
              id: ID,
              role: spec.Role,
              availability: spec.Availability,
            })
          }
        >
          <p>{effect}</p>
          {spec.Role === "manager" && node.Status.State !== "ready" && (
            <p class="notice busy">
              It is {node.Status.State}, so this takes effect only when it is back.
            </p>
          )}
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
          action={() =>
            callConsole("/console/node/remove", { id: ID }).then(() => navigate("nodes"))
          }
        >
          <p>To return, the host will have to join the swarm again.</p>
        </ConfirmButton>
      )}
    </>
  );
}
