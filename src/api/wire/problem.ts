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
  /** "critical" if clients or data are affected now, or the swarm cannot act. */
  readonly Severity: "critical" | "warning";
  /** Set for a critical problem whose service or site does not serve at all. */
  readonly IsOutage?: boolean;
  /**
   * The ID of the problem that caused this one, which is listed earlier. Users with only deploy rights may not see it.
   */
  readonly CauseID?: string;
  /** When it began. Absent if that is not known. */
  readonly Since?: string;
  /** Alerts for the problem are suppressed until this time. */
  readonly SilencedUntil?: string;
}

/** The response of GET /swarm/problems, which is not part of Docker's API. It works even without a leader. */
export interface ProblemsJson {
  readonly Problems: readonly ProblemJson[];
  /** Absent if there are none, and for users with only deploy rights. */
  readonly Silences?: readonly {
    readonly Kind: string;
    readonly Name: string;
    readonly Until: string;
    /** The highest severity that is silenced. Absent if the silence was created before its problems began. */
    readonly UpTo?: "warning" | "critical" | "outage";
  }[];
}

/** The body of POST /swarm/silence and /swarm/unsilence. Both return the problems that currently match. */
export interface SilenceSpecJson {
  readonly Kind?: string | undefined;
  /** The name of an object or of its stack. */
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
  /** The number of OOM kills in the task up to this time. Absent if zero. */
  readonly MemoryKills?: number;
  /** Set if the item records an OOM kill rather than the task's exit. A task can therefore have several items. */
  readonly IsKill?: boolean;
  readonly Log: readonly string[];
  /** Why the log could not be read, or "". */
  readonly LogError: string;
}

/** What a receiver gets alerts for. */
export interface AlertScopeJson {
  /** A name may end in *. "*" alone leaves out previews. */
  readonly Stacks: readonly string[];
  /** The hosts, the swarm, and whatever is in no stack. */
  readonly Hosts: boolean;
}

/** The response of GET /swarm/webhooks. */
export interface WebhookListJson {
  readonly Receivers: readonly WebhookJson[];
  /** What alerts nobody, apart from previews. */
  readonly Unwatched: AlertScopeJson;
}

/** The body of POST /swarm/webhook and /swarm/webhooks/{name}. Absent fields keep their values. */
export interface WebhookSpecJson {
  readonly Scope?: AlertScopeJson | undefined;
  /** The lowest level that alerts: "warning", "critical" or "outage". */
  readonly Severity?: string | undefined;
  readonly URL?: string | undefined;
  /** "slack", "mattermost", "discord", "teams", "ntfy", "google-chat" or "pagerduty" */
  readonly Kind?: string | undefined;
  /** How long a problem must last before it is reported, in nanoseconds. */
  readonly After?: number | undefined;
  /** The swarm's display name in messages. */
  readonly Name?: string | undefined;
  /** A URL that the leader calls periodically. "" removes it. */
  readonly HeartbeatURL?: string | undefined;
}

/** The response of GET and POST /swarm/webhook, and to POST /swarm/webhook/test. */
export interface WebhookJson {
  /** The previous release lacks these three. */
  readonly Receiver?: string;
  readonly Scope?: AlertScopeJson;
  readonly Severity?: string;
  /** The URL's scheme, host and port. The rest is never returned. It is "" if there is only a heartbeat. */
  readonly Server: string;
  readonly HeartbeatServer?: string;
  readonly HeartbeatError?: string;
  /** The URLs that a restored swarm does not call until it is resumed. */
  readonly Held?: readonly ("alerts" | "heartbeat")[];
  readonly Kind: string;
  readonly After: number;
  readonly Name: string;
  /** The problems that were reported to the webhook and have not yet been reported as resolved. */
  readonly Told: readonly ProblemJson[];
  readonly DeliveredAt?: string;
  /** Why the last message was not delivered, or "". */
  readonly Error: string;
}
