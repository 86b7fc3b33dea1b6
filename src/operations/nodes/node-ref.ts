import type { NodeJson } from "../../api/wire/node.ts";
import type { Session } from "../../cli/session.ts";

/** Replaces "self" by the ID of this node, because not all requests accept "self". */
export async function nodeRefOf(session: Session, name: string): Promise<string> {
  if (name !== "self") return name;
  return (await session.client.system.info()).Swarm.NodeID || name;
}

export async function getNode(session: Session, name: string): Promise<NodeJson> {
  return await session.client.nodes.inspect(await nodeRefOf(session, name));
}
