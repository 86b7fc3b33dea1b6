import type { FloatingRole } from "../../../../gen/skep/FloatingRole.ts";

/** A node's view of one floating address. Each `…AgoMs` is infinite if the event has never happened. */
export interface AddressState {
  /** The role most recently assigned by a leader. */
  readonly role: FloatingRole;
  readonly hasSession: boolean;
  readonly isHeld: boolean;
  /** Time since the node acquired the address or was made its holder. */
  readonly takenAgoMs: number;
  readonly announcedAgoMs: number;
  /** Time since another machine last replied for the address. */
  readonly claimedAgoMs: number;
  readonly conflictAnnouncedAgoMs: number;
  /** The number of consecutive unanswered probes. */
  readonly unanswered: number;
  /** How many unanswered probes show that the address is free. Randomized, so that two nodes do not take it at once. */
  readonly probesRequired: number;
}

/** "announce" includes holding the address. */
export type Step = "release" | "hold" | "announce";

export const roundMs = 1_000;
/** Announcements can be lost, so they are repeated for this long after a change. */
const repeatMs = 5_000;
const refreshMs = 10_000;
/** A node that is cut off from the leader loses its session within this time. */
const sessionLossMs = 5_000;

/** Decides what the node does with a floating address in this round. */
export function nextStep(state: AddressState): Step {
  if (state.role === "FLOATING_STANDBY") return "release";
  // Another machine has replied in this very round.
  const isContested = state.claimedAgoMs < roundMs / 2;
  // Without a leader session, assume that a reply from another machine means the address has moved.
  if (isContested && !state.hasSession) return "release";
  if (state.role === "FLOATING_LEAVING") return state.isHeld ? "hold" : "release";
  if (!state.isHeld) {
    const seemsFree = state.unanswered >= state.probesRequired;
    return state.hasSession || seemsFree ? "announce" : "release";
  }
  if (state.takenAgoMs < repeatMs) return "announce";
  // The other machine may be the new holder while this node is cut off and has not noticed yet, so do not compete.
  if (isContested && state.conflictAnnouncedAgoMs < sessionLossMs) return "hold";
  const wasRecentlyContested = state.claimedAgoMs < repeatMs;
  const isRefreshDue = state.announcedAgoMs >= refreshMs;
  return wasRecentlyContested || isRefreshDue ? "announce" : "hold";
}
