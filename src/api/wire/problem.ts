/** Something that is wrong in the swarm. */
export interface ProblemJson {
  /** Stays the same while the problem lasts. */
  readonly ID: string;
  /** Such as "node-down", "replicas" or "crash-loop". */
  readonly Kind: string;
  /** What has the problem, such as "service", "node", "volume" or "swarm". */
  readonly Object: string;
  /** "" for the swarm. */
  readonly ObjectID: string;
  readonly Name: string;
  /** "" if the object belongs to no stack. */
  readonly Stack: string;
  /** One line that names the object. */
  readonly Text: string;
  /** "critical" if visitors or data are affected now, or the swarm cannot act. Older daemons omit it. */
  readonly Severity?: "critical" | "warning";
  /** Set for a critical problem whose service or site does not serve at all. */
  readonly IsOutage?: boolean;
  /** Set for a consequence: the ID of its root cause, which it follows in the list. A deployer's list may lack that. */
  readonly CauseID?: string;
  /** When it began. Absent if that is not known. */
  readonly Since?: string;
  /** Until then it sends no alert. Absent unless it is silenced. */
  readonly SilencedUntil?: string;
}

/** The answer to GET /swarm/problems, which is not part of Docker's API. A manager answers also without a leader. */
export interface ProblemsJson {
  readonly Problems: readonly ProblemJson[];
  /** Absent if there are none, and for deployers. */
  readonly Silences?: readonly {
    readonly Kind: string;
    readonly Name: string;
    readonly Until: string;
    /** The highest level that it silences. Absent if it was set before its problems began. */
    readonly UpTo?: "warning" | "critical" | "outage";
  }[];
}

/** The body of POST /swarm/silence and /swarm/unsilence. Both answer with the problems that it covers now. */
export interface SilenceSpecJson {
  readonly Kind?: string | undefined;
  /** Of an object or its stack. */
  readonly Name?: string | undefined;
  /** How long a new silence lasts, in nanoseconds. */
  readonly For?: number | undefined;
  /** Also silences problems and consequences that are worse than the present ones. */
  readonly EvenIfWorse?: boolean | undefined;
}

/** An item of GET /services/ID/failures, which is not part of Docker's API. The oldest comes first. */
export interface FailureJson {
  readonly TaskID: string;
  /** Such as "web.2". */
  readonly TaskName: string;
  /** The hostname. */
  readonly Node: string;
  readonly Image: string;
  readonly Time: string;
  readonly Cause: string;
  /** How many failures there were since the previous item, including this one. */
  readonly Count: number;
  /** How many processes of the task had been killed for memory by then. Absent for none. */
  readonly MemoryKills?: number;
  /** Set if the item is about such a kill, and not about the task's end. So a task may have several items. */
  readonly IsKill?: boolean;
  readonly Log: readonly string[];
  /** Why the log could not be read, or "". */
  readonly LogError: string;
}

/** The body of POST /swarm/webhook. Absent fields keep their values. */
export interface WebhookSpecJson {
  readonly URL?: string | undefined;
  /** "slack", "mattermost", "discord", "teams" or "ntfy" */
  readonly Kind?: string | undefined;
  /** How long a problem must last, in nanoseconds. */
  readonly After?: number | undefined;
  /** What messages call the swarm. */
  readonly Name?: string | undefined;
  /** The leader calls it regularly. "" removes it. */
  readonly HeartbeatURL?: string | undefined;
}

/** The answer to GET and POST /swarm/webhook, and to POST /swarm/webhook/test. */
export interface WebhookJson {
  /** The URL's scheme, host and port. The rest is never returned. It is "" if there is only a heartbeat. */
  readonly Server: string;
  readonly HeartbeatServer?: string;
  readonly HeartbeatError?: string;
  readonly Kind: string;
  readonly After: number;
  readonly Name: string;
  /** The problems that it was told of, and not yet of their end. */
  readonly Told: readonly ProblemJson[];
  readonly DeliveredAt?: string;
  /** Why the last message was not delivered, or "". */
  readonly Error: string;
}
