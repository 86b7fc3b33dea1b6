import type { Message } from "../core/types.ts";

/** Why a member was late: its process did not run, its log was written slowly, or its messages did not arrive. */
export const delayCauses = ["starved", "disk", "link"] as const;
export type DelayCause = (typeof delayCauses)[number];

export interface Delay {
  readonly raftId: number;
  readonly cause: DelayCause;
  readonly delayMs: number;
}

/** A term whose leader was replaced although it was running, with the delay that caused this. */
export interface LostTerm extends Delay {
  readonly term: number;
  readonly ageMs: number;
}

/** Members remember and report only the latest ones. */
export const lostTermsMax = 20;

/** What members tell each other about delays. The core does not read it. */
export interface DelayReport {
  /** The sender's longest pause and its longest write in the last seconds. */
  readonly starvedMs: number;
  readonly diskMs: number;
  readonly lostTerms: readonly LostTerm[];
}

export interface ReportingMessage extends Message {
  readonly report?: DelayReport;
}

export function isDelayCause(text: string): text is DelayCause {
  return delayCauses.some((cause) => cause === text);
}
