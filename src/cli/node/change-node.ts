import { isDeepStrictEqual } from "node:util";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { withRetry } from "../../operations/retry-request.ts";
import type { Session } from "../session.ts";
import { retryUntilTimeout } from "./each-host.ts";
import { callWithTimeout } from "./examine-hosts.ts";
import { isNodeHealthy, nodeDisplayName } from "./upgrade-order.ts";

const electionMsMax = 30_000;
const roleMsMax = 180_000;
/** The leader marks a node down after three missed heartbeats, plus two more after an election. */
const downMsMax = 45_000;

export function readNodes(session: Session): Promise<NodeJson[]> {
  return withRetry(session, () => callWithTimeout(session.client.nodes.list));
}

export function readNode(session: Session, ref: string): Promise<NodeJson> {
  return withRetry(session, () =>
    callWithTimeout((options) => session.client.nodes.inspect(ref, options)),
  );
}

/**
 * Updates a node's spec, with retries. Each attempt rereads the node and sends its version, so a change is never
 * applied twice.
 */
export function changeNode(
  session: Session,
  { ID }: NodeJson,
  change: (spec: NodeSpecJson) => NodeSpecJson,
): Promise<void> {
  session.interrupted.throwIfAborted();
  return retryUntilTimeout(session, electionMsMax, async () => {
    const { Spec, Version } = await readNode(session, ID);
    const spec = change(Spec);
    if (isDeepStrictEqual(spec, Spec)) return;
    await callWithTimeout((options) =>
      session.client.nodes.update(ID, spec, { ...options, version: Version.Index }),
    );
  });
}

/**
 * Promotes or demotes a node, and waits until it has gained or lost its Raft vote. The leader refuses a demotion that
 * would break quorum.
 */
export async function setRoleAndWait(
  session: Session,
  node: NodeJson,
  Role: "manager" | "worker",
): Promise<void> {
  await changeNode(session, node, (spec) => ({ ...spec, Role }));
  await retryUntilTimeout(session, roleMsMax, async () => {
    const current = await readNode(session, node.ID);
    const hasNewRole =
      Role === "manager" ? isNodeHealthy(current) : current.ManagerStatus === undefined;
    if (hasNewRole) return;
    if (Role === "worker" && current.ManagerStatus?.Reachability === "reachable")
      throw new Error(
        `${nodeDisplayName(node)} still has its vote, so leave it running. The leader may still be copying its history.`,
      );
    throw new Error(
      `${nodeDisplayName(node)} has not become a ${Role}.\nManagers must reach each other's port, usually 2377/tcp; "skep system doctor" there says more.`,
    );
  });
}

/** Waits for the leader to mark the node as down. Resolves with the updated node, or with `node` on timeout. */
export function waitUntilDown(session: Session, node: NodeJson): Promise<NodeJson> {
  session.print(`${nodeDisplayName(node)}: waiting for the swarm to count it as down`);
  return retryUntilTimeout(session, downMsMax, async () => {
    const current = await readNode(session, node.ID);
    if (current.Status.State !== "down") throw new Error("it is not down");
    return current;
  }).catch(() => node);
}

/** Force-removes a node. The caller must already have dealt with its volumes. */
export async function removeNode(session: Session, { ID }: NodeJson): Promise<void> {
  await withRetry(session, () => session.client.nodes.remove(ID, { force: 1 })).catch(
    ignoring(404),
  );
}
