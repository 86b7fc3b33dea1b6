import type { NodeJson, NodeSpecJson } from "../../rest/wire/node.ts";
import { api } from "../api/client.ts";

/** Changes the node's current spec, so that changes of other users stay. */
export async function updateNode(
  id: string,
  change: (spec: NodeSpecJson) => Partial<NodeSpecJson>,
): Promise<void> {
  const { Spec, Version } = await api.get<NodeJson>(`/nodes/${id}`);
  await api.post(`/nodes/${id}/update`, { ...Spec, ...change(Spec) }, { version: Version.Index });
}
