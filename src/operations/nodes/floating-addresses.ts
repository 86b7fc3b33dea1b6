import type { AddressJson } from "../../api/wire/swarm-address.ts";
import { ignoreUnknownRoute } from "../../client/routes/api-error.ts";
import { pause } from "../pause.ts";
import { withRetry } from "../retry-request.ts";
import { type OperationSession, warning } from "../session.ts";

const pollMs = 200;
/** How long to wait for a move, in addition to the hook's timeout. */
const moveMs = 60_000;

/** Waits until the floating addresses have moved off a drained node. Throws if a move fails. */
export async function awaitAddressesGone(session: OperationSession, nodeId: string): Promise<void> {
  const isHere = ({ NodeID, FormerNodeID }: AddressJson) => [NodeID, FormerNodeID].includes(nodeId);
  // dockerd has no such addresses.
  const remaining = (await waitForMoves(session, isHere).catch(ignoreUnknownRoute)) ?? [];
  for (const { Address, NodeID, Hostname, Problem } of remaining) {
    // The address is assigned to another node, but its move from the local node has not finished.
    if (NodeID !== nodeId)
      throw new Error(`address ${Address}: ${Problem || "it is still moving"}`);
    session.emit(
      warning(
        `${Hostname} keeps the address ${Address}, because no other node would serve it better`,
      ),
    );
  }
}

/** Waits until the selected addresses have finished moving or timed out, and returns them. */
export async function waitForMoves(
  session: OperationSession,
  isSelected: (address: AddressJson) => boolean,
): Promise<AddressJson[]> {
  const startMs = session.now();
  const isAwaited = ({ State, HookTimeout = 0 }: AddressJson) =>
    State === "moving" && session.now() - startMs < moveMs + HookTimeout / 1e6;
  for (;;) {
    const all = await withRetry(session, () => session.client.addresses.list());
    const selected = all.filter(isSelected);
    if (!selected.some(isAwaited) || !(await pause(session.interrupted, pollMs))) return selected;
  }
}
