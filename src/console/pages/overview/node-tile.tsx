import { useMemo, useRef } from "preact/hooks";
import type { NodeMetricsJson } from "../../../api/wire/metrics.ts";
import type { NodeJson } from "../../../api/wire/node.ts";
import { Status } from "../components/status.tsx";
import { href } from "../navigation/location.ts";
import { NodeMeters } from "../nodes/node-meters.tsx";
import { nodeName, nodeRole } from "../state/cluster.ts";
import { nodeHealth } from "../state/health.ts";
import { useCluster } from "../state/live.ts";
import type { Cell } from "../state/placement.ts";
import { moveByArrowKey } from "./arrow-keys.ts";

/** The most tasks drawn per node; the rest are only counted. Tasks that are not running take priority. */
const cellsMax = 250;
/** A dense tile keeps up to this many placeholders for removed tasks, so that the grid does not jump during updates. */
const placeholdersMax = 4;

interface Props {
  /** Undefined for the tile of the tasks that wait for a node. */
  readonly node: NodeJson | undefined;
  readonly cells: readonly Cell[];
  readonly metrics?: NodeMetricsJson | undefined;
  /** Leaves out the names of services, so that a large cluster fits on one screen. */
  readonly dense: boolean;
}

/** A node with its tasks. */
export function NodeTile({ node, cells, metrics, dense }: Props) {
  const cluster = useCluster();
  const health = node && nodeHealth(node, cluster.tasks);
  // Most changes of the cluster affect few nodes. Preact skips the others, because their elements stay identical.
  const content = cells.map(({ task, text, reason }) => task.ID + text + reason).join();
  const tasks = useMemo(() => <Tasks cells={cells} dense={dense} />, [content, dense]);
  return (
    <li class="tile" data-tone={health?.tone ?? "idle"}>
      <div class="tile-head">
        <h3>{node ? <a href={href("nodes", node.ID)}>{nodeName(node)}</a> : "Without a node"}</h3>
        {node?.Spec.Role === "manager" && <span class="tag">{nodeRole(node)}</span>}
        {health && (!dense || health.tone !== "good") && <Status {...health} />}
      </div>
      {tasks}
      {node && !dense && <NodeMeters metrics={metrics} />}
    </li>
  );
}

function Tasks({ cells, dense }: Pick<Props, "cells" | "dense">) {
  const rank = ({ tone }: Cell): number => Number(tone === "good");
  const shown =
    cells.length > cellsMax
      ? cells.toSorted((a, b) => rank(a) - rank(b)).slice(0, cellsMax)
      : cells;
  // The slots for tasks and placeholders. The count grows at once, and shrinks only beyond `placeholdersMax`.
  const slotCount = useRef(0);
  const highestCount = Math.max(slotCount.current, shown.length);
  slotCount.current = Math.min(highestCount, shown.length + placeholdersMax);
  const placeholders = Array.from(
    { length: dense ? slotCount.current - shown.length : 0 },
    (_, index) => index,
  );
  const groups = Map.groupBy(shown, ({ service }) => (dense ? "" : service.Spec.Name));
  return (
    <div class="tile-tasks muted">
      {[...groups].map(([name, group]) => (
        <div key={name} class="comb">
          {name && <span>{name}</span>}
          {group.map((cell) => (
            <a
              key={cell.task.ID}
              class={`cell ${cell.tone}`}
              href={href("services", cell.service.ID, "tasks", cell.task.ID)}
              aria-label={`${cell.name}: ${cell.text}${cell.reason ? ` (${cell.reason})` : ""}`}
              tabIndex={cell === shown[0] ? 0 : -1}
              onKeyDown={moveByArrowKey}
            >
              <span class="mark" data-slot={cell.task.Slot} />
            </a>
          ))}
          {placeholders.map((index) => (
            <div key={index} class="spare" />
          ))}
        </div>
      ))}
      {cells.length === 0 && "No tasks"}
      {cells.length > cellsMax && `and ${cells.length - cellsMax} more`}
    </div>
  );
}
