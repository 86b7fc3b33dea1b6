import type { NodeSpecJson } from "../../../api/wire/node.ts";
import { hasReason } from "../../../client/routes/api-error.ts";
import { api } from "../api/daemon.ts";

/** Updates a node by read-modify-write, retrying on version conflicts, so that concurrent changes are preserved. */
export async function updateNode(
  id: string,
  change: (spec: NodeSpecJson) => Partial<NodeSpecJson>,
  retries = 3,
): Promise<void> {
  const { Spec, Version } = await api.nodes.inspect(id);
  try {
    await api.nodes.update(id, { ...Spec, ...change(Spec) }, { version: Version.Index });
  } catch (error) {
    // The node's version also changes with its status.
    if (retries === 0 || !hasReason(error, "out-of-date")) throw error;
    await updateNode(id, change, retries - 1);
  }
}
