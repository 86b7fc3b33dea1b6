import { fewNames } from "../../base/lists.ts";

/** Lists what a restored swarm holds, as in "job report, alerts and the heartbeat"; "" if it holds nothing. */
export function heldText(jobs: readonly string[], alerts: boolean, heartbeat: boolean): string {
  const parts = [
    jobs.length > 0 && `${jobs.length === 1 ? "job" : "jobs"} ${fewNames(jobs)}`,
    alerts && "alerts",
    heartbeat && "the heartbeat",
  ].filter((part) => part !== false);
  return new Intl.ListFormat("en-GB").format(parts);
}
