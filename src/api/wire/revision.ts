import type { ServiceSpecJson } from "./service.ts";

/** An entry of GET /services/{id}/revisions, which lists the newest first. Not part of Docker's API. */
export interface RevisionJson {
  readonly Number: number;
  /** "open" until the tasks have passed the monitor period or exited with 0, or the rollout has failed. */
  readonly Outcome: "open" | "completed" | "failed";
  readonly CreatedAt: string;
  /** "" if Skep made the revision, or if the user is not known. */
  readonly Author: string;
  /** The number of the stack's release that made the revision, or 0. */
  readonly Release: number;
  readonly Cause: "update" | "rollback" | "automatic-rollback" | "abandoned-rollback";
  /** The revision whose spec a rollback has restored, or 0. */
  readonly Restores: number;
  /** A rollback replaced the revision while it was failing, so a second rollback does not restore it. */
  readonly LeftFailing: boolean;
  readonly IsCurrent: boolean;
  /** A rollback without a number restores this revision. For the current one, it undoes a scaling or changes nothing. */
  readonly IsTarget: boolean;
  /** The names of the fields that differ from the revision before, if that is retained. */
  readonly Changes: readonly string[];
  readonly Image: string;
  /** A manager of the previous release omits it for readers. */
  readonly Spec?: ServiceSpecJson;
}
