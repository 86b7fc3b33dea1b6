import { hasReason } from "../../api/syntax/reasons/from-texts.ts";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";
import { api } from "../api/client.ts";

/** Changes the node's current spec, so that changes of other users stay. */
export async function updateNode(
  id: string,
  change: (spec: NodeSpecJson) => Partial<NodeSpecJson>,
  retries = 3,
): Promise<void> {
  const { Spec, Version } = await api.get<NodeJson>(`/nodes/${id}`);
  try {
    await api.post(`/nodes/${id}/update`, { ...Spec, ...change(Spec) }, { version: Version.Index });
  } catch (error) {
    // The node's version also changes with its status.
    if (retries === 0 || !hasReason(error, "out-of-date")) throw error;
    await updateNode(id, change, retries - 1);
  }
}
