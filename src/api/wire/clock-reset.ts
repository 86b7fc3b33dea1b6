/** The response of GET and POST /swarm/clock-reset. */
export interface ClockResetJson {
  /** The swarm's clock before and after the reset. They are equal if no reset is needed. */
  From: string;
  To: string;
  /** The number of objects that have a time in the future. */
  Objects: number;
  /** The stacks whose expiry countdown starts again. */
  Stacks: string[];
  /** Whether the CA for sites is replaced, because it is not valid yet. */
  ReplacesSiteCA: boolean;
}
