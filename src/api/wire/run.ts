/** The state of a run. It is "paused" while its service is stopped, and "stopping" between a cancel and its end. */
export type RunState =
  "pending" | "running" | "paused" | "stopping" | "succeeded" | "failed" | "cancelled";

/** An item of GET /swarm/runs: one execution of a job, of a service that runs once, or of a one-off command. */
export interface JobRunJson {
  Name: string;
  Service: string;
  ServiceID: string;
  /** "" outside of stacks. */
  Stack: string;
  Kind: "job" | "service" | "attached" | "detached";
  Cause: "user" | "release" | "schedule" | "unknown";
  /** The number of the stack's release that asked for the run, or 0. */
  Release: number;
  Author: string;
  /** The revision of the service whose spec the run has. */
  Revision: number;
  Image: string;
  /** For a one-off command: the entrypoint and arguments that the user gave. */
  Command?: string[];
  State: RunState;
  CreatedAt: string;
  EndedAt?: string;
  /** Absent if no command has exited. */
  ExitCode?: number;
  /** Why the run has failed. Before its end: why its last attempt has failed, or why it waits. */
  Error?: string;
  /** Why the run was cancelled. */
  StopReason?: string;
  /** The tasks that have started, oldest first. */
  Tasks: { ID: string; NodeID: string }[];
}

/** The response to a request that starts a run. */
export interface StartedRunJson {
  Name: string;
}
