/** The response of POST /swarm/resume: what a restored swarm had held. */
export interface HeldJson {
  Jobs: string[];
  Alerts: boolean;
  Heartbeat: boolean;
}
