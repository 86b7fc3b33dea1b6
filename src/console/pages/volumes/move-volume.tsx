import type { ClusterVolumeJson } from "../../../api/wire/cluster-volume.ts";
import { callConsole } from "../api/client.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { nodeName } from "../state/cluster.ts";
import { useCluster } from "../state/live.ts";
import { sortedByName } from "../state/sort.ts";

interface Props {
  readonly volume: ClusterVolumeJson;
  readonly onChange: () => void;
}

/** The button that moves a volume or cancels its move, if either is possible. */
export function MoveVolume({ volume: { ID, NodeID, Hostname, Policy, State }, onChange }: Props) {
  const targets = [...useCluster().nodes.values()].filter(
    (node) =>
      node.ID !== NodeID && node.Status.State === "ready" && node.Spec.Availability === "active",
  );
  // Moving a volume to its current node cancels a move in progress.
  const moveTo = (node: string) =>
    callConsole("/console/volume/move", { name: ID, node }).then(onChange);
  if (State === "moving") {
    return (
      <ConfirmButton
        key="cancel"
        label="Stop move"
        needs={["volume.move", ID]}
        title={`Stop the move of ${ID}?`}
        action={() => moveTo(NodeID)}
      >
        <p>The volume stays on {Hostname}, and the unfinished copy is deleted.</p>
      </ConfirmButton>
    );
  }
  // Only a volume with the policy "follow" moves between nodes.
  const isMovable = Policy === "follow" && ["ready", "blocked"].includes(State);
  if (!isMovable || targets.length === 0) return null;
  return (
    <ConfirmButton
      label="Move"
      needs={["volume.move", ID]}
      title={`Move ${ID}`}
      action={(fields) => moveTo(String(fields.get("node")))}
    >
      <p>
        The data is copied while its tasks run. Then they stop, the rest is copied, and they start
        on the new node. Their other volumes move too.
      </p>
      <label class="field">
        To the node
        <select name="node">
          {sortedByName(targets, nodeName).map((node) => (
            <option key={node.ID} value={node.ID}>
              {nodeName(node)}
            </option>
          ))}
        </select>
      </label>
    </ConfirmButton>
  );
}
