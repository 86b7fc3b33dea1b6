/** The maximum length of a chain of nodes that relay an image while still receiving it. */
const depthMax = 8;
/** The most nodes from which one node fetches at a time. */
const sourcesMax = 3;

/** A node that has an image, or is receiving it. */
export interface Candidate {
  readonly nodeId: string;
  /** 0 for a node with the whole image; otherwise one more than the depth of its source. */
  readonly depth: number;
  /** The number of nodes that are fetching the image from it. */
  readonly readers: number;
  /** Whether the image was built or loaded on this node. */
  readonly isOrigin: boolean;
  readonly isManager: boolean;
}

/**
 * Ranks the sources for a node that needs an image. Prefers the source with the fewest readers, so concurrent requests
 * form a chain in which each link carries the image once. After a failed fetch, prefers managers, whose port is open in
 * every firewall, and then nodes with the complete image.
 */
export function chooseSources(candidates: readonly Candidate[], hasFailed: boolean): Candidate[] {
  // Lower is better. Unless a fetch has failed, the origin is used last.
  const rank = ({ isManager, depth, isOrigin }: Candidate): number => {
    if (!hasFailed) return Number(isOrigin);
    return 2 * Number(!isManager) + Number(depth > 0);
  };
  const [best, ...others] = candidates
    .filter(({ depth }) => depth < depthMax)
    .sort(
      (a, b) =>
        rank(a) - rank(b) ||
        a.readers - b.readers ||
        a.depth - b.depth ||
        a.nodeId.localeCompare(b.nodeId),
    );
  if (best === undefined) return [];
  const idle = others.filter(
    (candidate) => candidate.depth === 0 && candidate.readers === 0 && !candidate.isOrigin,
  );
  return hasFailed ? [best] : [best, ...idle].slice(0, sourcesMax);
}
