import "./node-meters.css";
import type { UsageJson } from "../../api/wire/metrics.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { formatMemory } from "../../base/size.ts";
import { none, percent } from "../components/values.tsx";

interface Props {
  readonly node: NodeJson;
  readonly usage: UsageJson | null | undefined;
}

/** How much of a node's cores and memory its tasks use. */
export function NodeMeters({ node, usage }: Props) {
  const { NanoCPUs, MemoryBytes } = node.Description.Resources;
  const cpu = percent(usage && NanoCPUs ? (usage.CPUs * 1e9) / NanoCPUs : 0);
  const memory = percent(usage && MemoryBytes ? usage.MemoryBytes / MemoryBytes : 0);
  return (
    <div class="meters">
      <span>CPU</span>
      <span class="meter" style={{ "--share": cpu }} />
      <span>{usage ? cpu : none}</span>
      <span>Memory</span>
      <span class="meter" style={{ "--share": memory }} />
      <span>{usage ? formatMemory(usage.MemoryBytes) : none}</span>
    </div>
  );
}
