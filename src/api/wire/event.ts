/** One line of GET /events. */
export interface EventJson {
  /** For old Docker clients. Only events of containers and images have these three fields. */
  status?: string;
  id?: string;
  from?: string;
  Type: string;
  Action: string;
  Actor: { ID: string; Attributes: Record<string, string> };
  scope: "local" | "swarm";
  /** Seconds since 1970. */
  time: number;
  timeNano: number;
}
