/** What the default schedule adds to the repository, and what it cannot. Both lists are sorted. */
export interface DefaultCoverage {
  /** The volumes that it has yet to back up for the first time, from `fromMs` on. */
  readonly added: readonly { readonly id: string; readonly sizeBytes: number }[];
  readonly fromMs: number;
  readonly keep: string;
  /** The names of the volumes that it cannot reach. */
  readonly unsaved: string[];
}
