import type { NodeJson } from "../../api/wire/node.ts";
import type { OperationSession } from "../session.ts";

/** Replaces "self" by the ID of this node, because not all requests accept "self". */
export async function nodeRefOf(session: OperationSession, name: string): Promise<string> {
  if (name !== "self") return name;
  return (await session.client.system.info()).Swarm.NodeID || name;
}

export async function getNode(session: OperationSession, name: string): Promise<NodeJson> {
  return await session.client.nodes.inspect(await nodeRefOf(session, name));
}
