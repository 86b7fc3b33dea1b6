import { isDeepStrictEqual } from "node:util";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { patiently } from "../patiently.ts";
import type { Session } from "../session.ts";
import { persistently } from "./each-host.ts";
import { ask } from "./examine-hosts.ts";
import { isWorking, nameOf } from "./upgrade-order.ts";

const electionMsMax = 30_000;
const roleMsMax = 180_000;
/** The leader waits for three heartbeats, and after an election for two more. */
const downMsMax = 45_000;

export function readNodes(session: Session): Promise<NodeJson[]> {
  return patiently(session, () => ask(session.client.nodes.list));
}

export function readNode(session: Session, ref: string): Promise<NodeJson> {
  return patiently(session, () => ask((options) => session.client.nodes.inspect(ref, options)));
}

/** Each attempt reads the node anew and names its version, so a change is never made twice. */
export function changeNode(
  session: Session,
  { ID }: NodeJson,
  change: (spec: NodeSpecJson) => NodeSpecJson,
): Promise<void> {
  session.interrupted.throwIfAborted();
  return persistently(session, electionMsMax, async () => {
    const { Spec, Version } = await readNode(session, ID);
    const spec = change(Spec);
    if (isDeepStrictEqual(spec, Spec)) return;
    await ask((options) =>
      session.client.nodes.update(ID, spec, { ...options, version: Version.Index }),
    );
  });
}

/** Waits until the node has its vote, or has none any more. The leader refuses a demotion that would cost the quorum. */
export async function giveRole(
  session: Session,
  node: NodeJson,
  Role: "manager" | "worker",
): Promise<void> {
  await changeNode(session, node, (spec) => ({ ...spec, Role }));
  await persistently(session, roleMsMax, async () => {
    const now = await readNode(session, node.ID);
    if (Role === "manager" ? isWorking(now) : now.ManagerStatus === undefined) return;
    if (Role === "worker" && now.ManagerStatus?.Reachability === "reachable")
      throw new Error(
        `${nameOf(node)} still has its vote, so leave it running. The leader may still be copying its history.`,
      );
    throw new Error(
      `${nameOf(node)} has not become a ${Role}.\nManagers must reach each other's port, usually 2377/tcp; "skep system doctor" there says more.`,
    );
  });
}

/** The node once the leader has noticed that its daemon is gone, or as it was if that does not happen. */
export function onceDown(session: Session, node: NodeJson): Promise<NodeJson> {
  session.print(`${nameOf(node)}: waiting for the swarm to count it as down`);
  return persistently(session, downMsMax, async () => {
    const now = await readNode(session, node.ID);
    if (now.Status.State !== "down") throw new Error("it is not down");
    return now;
  }).catch(() => node);
}

/** The caller has seen to its volumes. */
export async function removeNode(session: Session, { ID }: NodeJson): Promise<void> {
  await patiently(session, () => session.client.nodes.remove(ID, { force: 1 })).catch(
    ignoring(404),
  );
}
