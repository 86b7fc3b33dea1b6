import { fewNames } from "../../base/lists.ts";

/** The response of POST /swarm/resume: what a restored swarm had held. */
export interface HeldJson {
  Jobs: string[];
  Alerts: boolean;
  Heartbeat: boolean;
}

/** Lists it, as in "job report, alerts and the heartbeat"; "" if nothing is held. */
export function heldText({ Jobs, Alerts, Heartbeat }: HeldJson): string {
  const parts = [
    Jobs.length > 0 && `${Jobs.length === 1 ? "job" : "jobs"} ${fewNames(Jobs)}`,
    Alerts && "alerts",
    Heartbeat && "the heartbeat",
  ].filter((part) => part !== false);
  return new Intl.ListFormat("en-GB").format(parts);
}
