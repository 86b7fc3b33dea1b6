import type { HeldImageInput } from "../../../../../src/gen/skep/HeldImage.ts";
import type { Node, NodeInput } from "../../../../../src/gen/skep/Node.ts";
import type { TagKind } from "../../../../../src/gen/skep/TagKind.ts";
import { aNode } from "../../../../support/fakes/builders.ts";

/** A node whose id begins with "m" is a manager, and one with "t" a trusted worker. */
export function node(id: string, images: HeldImageInput[] = [], more: NodeInput = {}): Node {
  const description = {
    hostname: id,
    platform: { os: "linux", architecture: "x86_64" },
    images: { address: `${id}:7947`, images },
  };
  const role = id.startsWith("m") ? "MANAGER" : "WORKER";
  return aNode({ id, role, description, ...(id.startsWith("t") && labelled("trust")), ...more });
}

export function labelled(value: string): NodeInput {
  return { spec: { annotations: { labels: { "skep.image-tags": value } } } };
}

const tagged =
  (kind: TagKind) =>
  (id: string, atMs: number, digest = ""): HeldImageInput => ({
    id,
    architecture: "amd64",
    tags: [{ name: "app:1", kind, atMs, digest }],
  });

/** Images with the tag app:1. */
export const [made, pulled, copied] = [
  tagged("TAG_MADE"),
  tagged("TAG_PULLED"),
  tagged("TAG_COPIED"),
];
export const down: NodeInput = { status: { state: "DOWN" } };
