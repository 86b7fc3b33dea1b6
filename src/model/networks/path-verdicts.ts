import type { BrokenPath } from "../../gen/skep/BrokenPath.ts";
import type { Node } from "../../gen/skep/Node.ts";

/** The leader stores so many entries of each list in a node's report, and drops the others. */
export const reportedPathsMax = 100;
/** A node that returns has set up its networks by then, and the others have reported that. */
const settleMs = 25_000;
/** After this time, new tasks try a path again that nobody can probe without them. */
const unprobedMs = 15 * 60_000;

/** Two nodes whose tasks cannot talk. A probe needs both directions, so it cannot tell which one fails. */
export interface BrokenPair extends Pick<BrokenPath, "isEncrypted" | "passesSmallPackets"> {
  /** The lower id first. */
  readonly nodes: readonly [Node, Node];
  /** The one of them that is cut off from most nodes, if any is. */
  readonly culprit: Node | undefined;
}

/** Pure: what the reports of all nodes say together, sorted by ids. Plain and encrypted paths are judged apart. */
export function judgeDataPaths(
  nodes: Iterable<Node>,
  nowMs: number,
  reportOf = (node: Node): readonly BrokenPath[] => node.description?.dataPaths?.broken ?? [],
): BrokenPair[] {
  const up = new Map<string, Node>();
  const answering = new Map<string, Node>();
  for (const node of nodes) {
    if (isJudged(node, nowMs)) up.set(node.id, node);
    else if (node.status?.hostAnswers) answering.set(node.id, node);
  }
  const found = new Map<string, Omit<BrokenPair, "culprit">>();
  for (const node of up.values()) {
    for (const { nodeId, isEncrypted, passesSmallPackets } of reportOf(node)) {
      // No absent daemon can explain a low MTU, which may well be why the node is down.
      const peer = up.get(nodeId) ?? (passesSmallPackets ? answering.get(nodeId) : undefined);
      if (peer === undefined || peer === node) continue;
      const nodes = node.id < peer.id ? ([node, peer] as const) : ([peer, node] as const);
      const key = `${nodes[0].id}/${nodes[1].id}/${isEncrypted}`;
      if (!found.has(key) || !passesSmallPackets)
        found.set(key, { nodes, isEncrypted, passesSmallPackets });
    }
  }
  const pairs = [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, pair]) => pair);
  const cuts = new Map<string, number>();
  const endsOf = (pair: (typeof pairs)[number]) =>
    pair.nodes.map(({ id }) => `${id}/${pair.isEncrypted}`);
  for (const end of pairs.flatMap(endsOf)) cuts.set(end, (cuts.get(end) ?? 0) + 1);
  const most = Math.max(2, Math.floor((up.size + 1) / 2));
  return pairs.map((pair) => {
    const [first = 0, second = 0] = endsOf(pair).map((end) => cuts.get(end));
    // Nodes probe only the peers that they use. So a node is also to blame if several that reach all others miss it.
    const isClear = Math.max(first, second) >= (Math.min(first, second) === 1 ? 2 : most);
    return {
      ...pair,
      culprit: isClear && first !== second ? pair.nodes[first > second ? 0 : 1] : undefined,
    };
  });
}

/** Whether the node's report counts, and those about it. A node that is down is a problem by itself. */
export function isJudged({ status, description }: Node, nowMs: number): boolean {
  if (status?.state === "DOWN" || description?.shuttingDown) return false;
  return !status?.returnedAtMs || nowMs - status.returnedAtMs >= settleMs;
}

/** The node's paths that are probably still broken, although it no longer probes them. */
export function unprobedPathsOf({ description }: Node, nowMs: number): BrokenPath[] {
  const paths = description?.dataPaths?.unprobed ?? [];
  return paths.filter(({ sinceMs = 0 }) => nowMs - sinceMs < unprobedMs);
}
