import type { FloatingRole } from "../../../gen/skep/FloatingRole.ts";

/** What a node knows of one address. Each `…AgoMs` is infinite for what has never happened. */
export interface Situation {
  /** The last role that a leader gave. */
  readonly role: FloatingRole;
  readonly hasSession: boolean;
  readonly isHeld: boolean;
  /** Since the node has taken the address, or become its holder. */
  readonly takenAgoMs: number;
  readonly announcedAgoMs: number;
  /** Since another machine has answered for the address. */
  readonly claimedAgoMs: number;
  readonly rivalAnnouncedAgoMs: number;
  /** How many probes in succession nobody has answered. */
  readonly unanswered: number;
  /** So many of them show that an address is free. Nodes differ in it, so that two do not take one together. */
  readonly patience: number;
}

/** "announce" includes holding the address. */
export type Step = "release" | "hold" | "announce";

export const roundMs = 1_000;
/** Announcements may be lost, so those after a change are repeated for this long. */
const repeatMs = 5_000;
const refreshMs = 10_000;
/** A node that is cut off from the leader loses its session within this time. */
const doubtMs = 5_000;

/** Pure: what a node does about an address in this round. */
export function nextStep(now: Situation): Step {
  if (now.role === "FLOATING_STANDBY") return "release";
  const isContested = now.claimedAgoMs < roundMs / 2;
  // Without a leader to ask, another machine's answer means that the address has moved.
  if (isContested && !now.hasSession) return "release";
  if (now.role === "FLOATING_LEAVING") return now.isHeld ? "hold" : "release";
  if (!now.isHeld) return now.hasSession || now.unanswered >= now.patience ? "announce" : "release";
  if (now.takenAgoMs < repeatMs) return "announce";
  if (isContested && now.rivalAnnouncedAgoMs < doubtMs) return "hold";
  return now.claimedAgoMs < repeatMs || now.announcedAgoMs >= refreshMs ? "announce" : "hold";
}
