import type { GuardFindingJson } from "./guard.ts";
import type { ImageFetchJson } from "./image-fetch.ts";
import type { BlockerJson, DatabaseJson, ServiceSpecJson } from "./service.ts";
import type { InputsJson } from "./variables.ts";

// A release is one numbered deploy or rollback of a stack. Releases are not part of Docker's API; docs/reference/api.md
// lists the routes.

export type ReleaseStateJson = "deploying" | "undoing" | "deployed" | "failed";

export interface DependencyJson {
  /** The full name of a service that comes earlier in the release. */
  readonly Service: string;
  readonly Condition: string;
}

/** Body of POST /stacks/{name}/rollback. A deploy request includes these fields too. */
export interface ReleaseOptionsJson {
  /** A ticket of the deploy queue, which is given up if the request is accepted. That saves a round trip. */
  readonly Ticket?: string;
  /** An idempotency key, which stays the same across retries. */
  readonly RequestID?: string;
  /** The client's self-reported identity, such as "ann@laptop". Recorded only if the daemon knows no user name. */
  readonly Client?: string;
  /** The stack's revision when the client planned the release. The request fails if the stack has changed since. */
  readonly Revision?: string | undefined;
  /** How long a service may go without progress, in nanoseconds. The default is 10 minutes. */
  readonly Timeout?: number;
  /** Which unlisted services of the stack to remove. The default, "released", removes those of the current release. */
  readonly Prune?: "released" | "all" | "none";
  readonly Rollback?: RollbackOptionsJson;
}

export interface RollbackOptionsJson {
  /** Databases get the images of the earlier release too. */
  readonly AllowDowngrade?: boolean;
  /**
   * "keep" keeps today's secrets and stored variables, and "restore" restores the earlier ones. "auto", the default,
   * keeps them unless nothing else would change, which is the finding `restore:STACK`.
   */
  readonly Values?: "auto" | "keep" | "restore";
  /** The request's `Services` preserve manual changes, so the next deploy still reports those changes. */
  readonly KeepChanges?: boolean;
}

/** Body of POST /stacks/{name}/releases. Each object has the same format as in its own create request. */
export interface ReleaseRequestJson extends ReleaseOptionsJson {
  /** In the order of deployment. References to secrets and configs need only a name. */
  readonly Services: readonly {
    readonly Spec: ServiceSpecJson;
    readonly DependsOn?: readonly DependencyJson[];
    /** As in the header X-Registry-Auth. */
    readonly RegistryAuth?: string;
    /** From the response of POST /build?stack=. */
    readonly BuildKey?: string;
  }[];
  /** The full names of the services that are not in `Services` and must be left as they are. */
  readonly Untouched?: readonly string[];
  /** Do not evaluate the services by their responses to route traffic. */
  readonly IgnoreTraffic?: boolean;
  /** `Services` get new anonymous volumes. */
  readonly RenewVolumes?: boolean;
  /** The full names of those `Services` that are deployed only as dependencies. They keep their anonymous volumes. */
  readonly Dependencies?: readonly string[];
  /** The full names of the databases that get their tag's newest image, even if they are created on existing data. */
  readonly Upgraded?: readonly string[];
  /** The full names of the `Services` on which a changed one depends without a condition. They are not updated last. */
  readonly Needed?: readonly string[];
  /** Deploys as `stack deploy` does: waits only for dependencies, undoes nothing, and leaves no release in the history. */
  readonly Transient?: boolean;
  /** As for --expires: "3d", "12h" or "never". */
  readonly Expires?: string;
  readonly Networks?: readonly object[];
  readonly Secrets?: readonly object[];
  readonly Configs?: readonly object[];
  readonly Inputs?: InputsJson;
  readonly GitCommit?: string;
  readonly Place?: ProjectPlaceJson;
  readonly CheckoutFacts?: CheckoutFactsJson;
  readonly Files?: readonly string[];
  /** The merged compose files. */
  readonly Compose?: string;
}

/** What the change guard cannot know without the deploy's checkout. The facts refer to the request's `Revision`. */
export interface CheckoutFactsJson {
  /** Where the deploy's commit is, seen from the running one. A shallow clone may not know. */
  readonly Lineage: "ahead" | "behind" | "diverged" | "unknown";
  /** The last deploy's compose files and env files that have been deleted or renamed. */
  readonly GoneFiles: readonly string[];
  /** Those without which the project is the same. */
  readonly IneffectiveFiles: readonly string[];
  readonly PrivateContents?: readonly PrivateContentJson[];
}

/** A secret or config that keeps its content, because the deploy's has not changed at its source. */
export interface KeptFileJson {
  readonly Kind: "secret" | "config";
  readonly Name: string;
}

/** A secret or config whose content is the checkout's own. */
export interface PrivateContentJson extends KeptFileJson {
  /** The private file, relative to the project's folder. Empty for a variable of the shell. */
  readonly Path: string;
}

/** Body of POST /stacks/{name}/logins. */
export interface DelegatedLoginsJson {
  /** Each image as a spec names it, with a login as in the header X-Registry-Auth. */
  readonly Logins: readonly { readonly Image: string; readonly RegistryAuth: string }[];
}

/** The location of the project from which a release was deployed. */
export interface ProjectPlaceJson {
  readonly Folder: string;
  /** Fingerprints of the git repository. Clones of the same repository share at least one. */
  readonly RepositoryMarks: readonly string[];
  readonly FolderInRepository: string;
  readonly Checkout?: CheckoutJson;
}

/** State that a deploy records for the next one, which may run on another machine. */
export interface CheckoutJson {
  /** Such as "ann@laptop:/home/ann/shop". */
  readonly Name: string;
  /** In Unix seconds, or 0. Together with `Ancestors`, this lets a shallow clone detect that it is behind. */
  readonly CommitTime: number;
  /**
   * Abbreviated hashes of the commit's nearest ancestors. A no-op deploy of a later commit replaces them with its own.
   */
  readonly Ancestors: readonly string[];
  /** Maps the current spelling of a mounted path to its original label, where the two differ. */
  readonly PathLabels: Readonly<Record<string, string>>;
  /** The checkout that uploaded each secret and config of the previous release, by version ID. */
  readonly Senders: Readonly<Record<string, string>>;
  /** For services with a `pull_policy` such as `daily`: when their tags were last resolved. */
  readonly PulledAt: Readonly<Record<string, string>>;
}

/** The header that carries the `Client` identity for changes other than deploys. */
export const clientHeader = "x-skep-client";

/** A manual change: one made to a stack's object outside a deploy, such as by `service update`. */
export interface ManualChangeJson {
  readonly User: string;
  readonly At: string;
  /** "service", "secret" or "config" */
  readonly Kind: string;
  readonly Name: string;
  /** The paths of fields in the spec, or "removed", or "content". */
  readonly Fields: readonly string[];
  /** The names of the networks in those paths, by id. */
  readonly NetworkNames?: Readonly<Record<string, string>>;
  /** The change predates this release, and was carried over because the release left the object untouched. */
  readonly IsCarried: boolean;
}

export interface ReleaseServiceJson {
  readonly Name: string;
  readonly Image: string;
  /** A deploy of this stack has built the image. */
  readonly IsBuilt?: boolean;
  /** A user who may only deploy has built the image. */
  readonly IsDeployersBuild?: boolean;
  /** "retry" runs a failed job or a paused update again. "record" gives a job its spec without running it. */
  readonly Action: "keep" | "create" | "update" | "retry" | "record" | "remove";
  readonly DependsOn: readonly DependencyJson[];
  /** The service was stopped, and any action but "keep" and "remove" starts it. */
  readonly WasStopped?: boolean;
  /** The update replaces no task, and repeats no finished one. */
  readonly KeepsTasks?: boolean;
  /** The job's last run had another spec, which is why a deploy retries it, and `skep env` only records it. */
  readonly RanOtherSpec?: boolean;
  /** The service had broken tasks before the release. Absent once the release has succeeded and repaired them. */
  readonly WasBroken?: boolean;
  /**
   * For a new service: the routes whose last HTTP probe in this release failed. `Status` is 5xx, or 0 for no response.
   */
  readonly FailingRoutes?: readonly { readonly Route: string; readonly Status: number }[];
  /** For a new service that was not probed: all client requests during the release got errors. */
  readonly FailsVisitors?: boolean;
  /** Absent in brief responses, and for a removal. */
  readonly Spec?: ServiceSpecJson;
  /** Only until the release has ended. */
  readonly PreviousSpec?: ServiceSpecJson;
  /** The classifications of `Spec` and `PreviousSpec`, if these are databases. */
  readonly Database?: DatabaseJson;
  readonly PreviousDatabase?: DatabaseJson;
}

export interface ReleaseFileJson {
  readonly Name: string;
  /** The ID of the version. It is random, and says nothing of the content. */
  readonly ID: string;
  readonly Outcome: "created" | "changed" | "unchanged";
}

export interface ReleaseProgressJson {
  readonly Name: string;
  /** "stays" marks a new service that is left running although the stack's first deploy failed. */
  readonly State: "waiting" | "working" | "done" | "failed" | "stays";
  readonly ReadyTasks: number;
  readonly WantedTasks: number;
  readonly Note: string;
  /** What blocks the service, or the dependency that it waits for. */
  readonly Blocker?: BlockerJson | null;
  /** In a transient release: the dependency that it waits for, and whether that waits for the transfer of a volume. */
  readonly Awaits?: DependencyJson & { readonly IsTransferring: boolean };
  /** Set while it is "working" although its tasks are healthy, because they are still monitored. */
  readonly IsUp?: true;
  /** The downloads of its image, unless an earlier step shows them. */
  readonly Fetches?: readonly ImageFetchJson[];
}

export interface ReleaseJson {
  readonly Stack: string;
  readonly Number: number;
  readonly State: ReleaseStateJson;
  readonly User: string;
  /** Absent in the response of a request that makes the release. */
  readonly CreatedAt?: string;
  readonly EndedAt?: string;
  /** Ends in "-dirty" if there were uncommitted changes. Empty outside a repository. */
  readonly GitCommit: string;
  readonly Place?: ProjectPlaceJson;
  readonly Files: readonly string[];
  /** Absent in brief responses, and for readers. */
  readonly Compose?: string;
  /** For a rollback, the number of the release whose content this one has. */
  readonly RollbackTo?: number;
  /** For a release that `skep env` has made: the names of the variables. */
  readonly ChangedVariables?: readonly string[];
  /** The services that the deploy has left out. */
  readonly Untouched?: readonly string[];
  readonly IgnoresTraffic?: boolean;
  /** The release is not listed, and is deleted a minute after its end. Its `Progress` has every service. */
  readonly Transient?: boolean;
  /** The manual changes made while this was the newest release, oldest first. */
  readonly ByHand?: readonly ManualChangeJson[];
  /**
   * Only when a single release is requested: the leader holds registry logins that a client delegated for the stack.
   */
  readonly HasLentLogins?: boolean;
  readonly Services: readonly ReleaseServiceJson[];
  readonly Networks: readonly {
    readonly ID: string;
    readonly Name: string;
    readonly IsNew: boolean;
    /** Set if the network existed, and the release turns its encryption on. */
    readonly GetsEncrypted?: boolean;
  }[];
  /** The names of further networks in the specs, such as those that a service leaves, by id. */
  readonly NetworkNames?: Readonly<Record<string, string>>;
  readonly Secrets: readonly ReleaseFileJson[];
  readonly Configs: readonly ReleaseFileJson[];
  readonly Failure?: { readonly Message: string; readonly TaskID: string; readonly Log: string };
  /** Only in GET /stacks/{name}/releases/{number}, for the newest release. After a failure, it tracks the rollback. */
  readonly Progress?: readonly ReleaseProgressJson[];
}

/** The response of a deploy, a rollback, and their dry runs. */
export interface ReleaseCreatedJson {
  readonly Release: ReleaseJson;
  /** Nothing would change, so no release was created, and `Release` is the current one. */
  readonly Unchanged: boolean;
  readonly Warnings: readonly string[];
  /** The warnings which say that a service no longer finds its data. */
  readonly DataChanges?: readonly string[];
  /** The change guard's findings. Unless the request has the guard header, their texts are also in `Warnings`. */
  readonly Findings?: readonly GuardFindingJson[];
  readonly KeptFiles?: readonly KeptFileJson[];
  /** In a rollback: a database keeps its image, although the earlier release had another one. */
  readonly SkipsDowngrade?: boolean;
  /** The names of the services for which `SkipsDowngrade` holds. */
  readonly KeptImages?: readonly string[];
  /** In the dry run of a rollback: the files and variables that it would record. */
  readonly Inputs?: InputsJson;
  /** In the dry run of a rollback: the files and variables of the earlier release. */
  readonly EarlierInputs?: InputsJson;
}

export function isReleaseInProgress({ State }: ReleaseJson): boolean {
  return State === "deploying" || State === "undoing";
}
