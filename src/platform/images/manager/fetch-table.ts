import type { Node } from "../../../gen/skep/Node.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { type Candidate, chooseSources } from "./choose-sources.ts";
import { architectureOf, canServe, type ImageOnNode } from "./image-inventory.ts";

/** The LRU limit on the number of images whose fetches are tracked. */
const imagesMax = 256;

interface Fetch {
  readonly sourceIds: readonly string[];
  /** The length of the relay chain from a node that has the whole image. */
  readonly depth: number;
}

/** A node's request for sources. */
export interface SourceRequest {
  readonly nodeId: string;
  readonly digest: string;
  /** The nodes that have the whole image and can serve it. */
  readonly holders: readonly ImageOnNode[];
  readonly failedNodeIds: readonly string[];
}

/** Tracks which node is fetching an image from which. Advisory only: a stale entry costs a node one failed attempt. */
export class FetchTable {
  /** The fetches by digest and node, in the order in which the nodes first asked. */
  readonly #fetches = new Map<string, Map<string, Fetch>>();

  /** Chooses the sources of a node, and records its fetch. */
  assign(view: StoreView, { nodeId, digest, holders, failedNodeIds }: SourceRequest): Node[] {
    if (holders.length === 0) return [];
    const fetches = this.#fetchesOf(digest);
    for (const { node } of holders) fetches.delete(node.id);
    const readers = new Map<string, number>();
    for (const [readerId, { sourceIds }] of fetches) {
      if (readerId === nodeId) continue;
      for (const id of sourceIds) readers.set(id, (readers.get(id) ?? 0) + 1);
    }
    const candidate = ({ id, role }: Node, depth: number, isOrigin: boolean): Candidate => ({
      nodeId: id,
      depth,
      readers: readers.get(id) ?? 0,
      isOrigin,
      isManager: role === "MANAGER",
    });
    const candidates = holders.map(({ node, image }) => {
      const isOrigin = image.tags.some(({ kind }) => kind === "TAG_MADE");
      return candidate(node, 0, isOrigin);
    });
    const architecture = architectureOf(view.get("node", nodeId));
    for (const [id, { depth }] of fetches) {
      // A node only reads from nodes that asked before it, which rules out cycles.
      if (id === nodeId) break;
      const node = view.get("node", id);
      if (node === undefined || !canServe(node)) fetches.delete(id);
      else if (architectureOf(node) === architecture)
        candidates.push(candidate(node, depth, false));
    }
    const failed = new Set(failedNodeIds);
    const untried = candidates.filter((candidate) => !failed.has(candidate.nodeId));
    const sources = chooseSources(untried, failed.size > 0);
    const sourceIds = sources.map((source) => source.nodeId);
    fetches.set(nodeId, { sourceIds, depth: (sources[0]?.depth ?? 0) + 1 });
    return sourceIds.flatMap((id) => view.get("node", id) ?? []);
  }

  remove(digest: string, nodeId: string): void {
    this.#fetches.get(digest)?.delete(nodeId);
  }

  /** Returns the image's fetches, and marks the image as the most recently used. */
  #fetchesOf(digest: string): Map<string, Fetch> {
    const fetches = this.#fetches.get(digest) ?? new Map<string, Fetch>();
    this.#fetches.delete(digest);
    const [oldest] = this.#fetches.keys();
    if (oldest !== undefined && this.#fetches.size >= imagesMax) this.#fetches.delete(oldest);
    this.#fetches.set(digest, fetches);
    return fetches;
  }
}
