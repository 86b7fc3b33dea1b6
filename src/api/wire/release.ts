import type { GuardFindingJson } from "./guard.ts";
import type { ServiceSpecJson } from "./service.ts";
import type { InputsJson } from "./variables.ts";

// The releases of stacks, which are not part of Docker's API. docs/reference/api.md lists the routes.

export type ReleaseStateJson = "deploying" | "undoing" | "deployed" | "failed";

export interface DependencyJson {
  /** The full name of a service that comes earlier in the release. */
  readonly Service: string;
  readonly Condition: string;
}

/** Body of POST /stacks/{name}/rollback, and part of that of a deploy. */
export interface ReleaseOptionsJson {
  /** The same for each repetition of one request. */
  readonly RequestID?: string;
  /** Who says that they deploy, such as "ann@laptop". It is recorded only where the daemon knows no name. */
  readonly Client?: string;
  /** As the stack's values had it before the plan was made. The request fails if the stack has changed since. */
  readonly Revision?: string | undefined;
  /** How long a service may go without progress, in nanoseconds. The default is 10 minutes. */
  readonly Timeout?: number;
  /** Which other services of the stack are removed. The default is those of the present release. */
  readonly Prune?: "released" | "all" | "none";
  readonly Rollback?: RollbackOptionsJson;
}

export interface RollbackOptionsJson {
  /** Databases get the images of the earlier release too. */
  readonly AllowDowngrade?: boolean;
  /** The names of secrets and configs that keep their current content. */
  readonly KeepSecrets?: readonly string[];
  readonly KeepConfigs?: readonly string[];
  /** The request's `Services` include the changes by hand, so the next deploy still names those. */
  readonly KeepChanges?: boolean;
}

/** Body of POST /stacks/{name}/releases. The objects have the bodies of their own routes. */
export interface ReleaseRequestJson extends ReleaseOptionsJson {
  /** In the order of deployment. References to secrets and configs need only a name. */
  readonly Services: readonly {
    readonly Spec: ServiceSpecJson;
    readonly DependsOn?: readonly DependencyJson[];
    /** As in the header X-Registry-Auth. */
    readonly RegistryAuth?: string;
    /** From the answer of POST /build?stack=. */
    readonly BuildKey?: string;
  }[];
  /** The full names of services that `Services` lacks, and that stay as they run. */
  readonly Untouched?: readonly string[];
  /** The services are not judged by their answers to requests. */
  readonly IgnoreTraffic?: boolean;
  /** `Services` get new anonymous volumes. */
  readonly RenewVolumes?: boolean;
  /** The full names of those `Services` that are deployed only as dependencies. They keep their anonymous volumes. */
  readonly Dependencies?: readonly string[];
  /** From GET /distribution/{name}/json, for checks of images that no node has pulled yet. */
  readonly ImageVolumes?: readonly { readonly Image: string; readonly Paths: readonly string[] }[];
  /** As for --expires: "3d", "12h" or "never". */
  readonly Expires?: string;
  readonly Networks?: readonly object[];
  readonly Secrets?: readonly object[];
  readonly Configs?: readonly object[];
  readonly Inputs?: InputsJson;
  readonly GitCommit?: string;
  readonly Place?: ProjectPlaceJson;
  readonly Files?: readonly string[];
  /** The merged compose files, which readers see. */
  readonly Compose?: string;
}

/** Body of POST /stacks/{name}/logins. */
export interface LentLoginsJson {
  /** Each image as a spec names it, with a login as in the header X-Registry-Auth. */
  readonly Logins: readonly { readonly Image: string; readonly RegistryAuth: string }[];
}

/** Where the files of a release were. */
export interface ProjectPlaceJson {
  readonly Folder: string;
  /** Clones of one git repository have one of these in common. */
  readonly RepositoryMarks: readonly string[];
  readonly FolderInRepository: string;
  readonly Checkout?: CheckoutJson;
}

/** What one deploy tells the next, which may come from another machine. */
export interface CheckoutJson {
  /** Such as "ann@laptop:/home/ann/shop". */
  readonly Name: string;
  /** In seconds since 1970, or 0. By this and the beginnings of the nearest ancestors, a shallow clone finds that it is behind. */
  readonly CommitTime: number;
  /** They are those of a later commit if its deploy has changed nothing. */
  readonly Ancestors: readonly string[];
  /** The labels of mounted paths that the file now writes in another way, by that way. */
  readonly PathLabels: Readonly<Record<string, string>>;
  /** The checkouts that have sent the secrets and configs of the release before, by the IDs of their versions. */
  readonly Senders: Readonly<Record<string, string>>;
  /** When the tags of services with a `pull_policy` such as `daily` were last asked for. */
  readonly PulledAt: Readonly<Record<string, string>>;
}

/** Like `Client` of a deploy, for other changes. */
export const clientHeader = "x-skep-client";

/** A change to an object of a stack that no deploy has made. */
export interface HandChangeJson {
  readonly User: string;
  readonly At: string;
  /** "service", "secret" or "config" */
  readonly Kind: string;
  readonly Name: string;
  /** As diffs name them, or "removed", or "content". */
  readonly Fields: readonly string[];
  /** It was made before this release, which has left the object as it was. */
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
  /** A job runs again, because its last run had another spec. */
  readonly RanOtherSpec?: boolean;
  /** Tasks of it were broken before the release. Absent once the release has succeeded and mended them. */
  readonly WasBroken?: boolean;
  /** For a new service: the routes whose last answer to Skep's GET in this release was 5xx, or 0 for none. */
  readonly FailingRoutes?: readonly { readonly Route: string; readonly Status: number }[];
  /** For a new service that got no GET: during the release, its visitors got nothing but errors. */
  readonly FailsVisitors?: boolean;
  /** Absent in brief answers, and for a removal. */
  readonly Spec?: ServiceSpecJson;
  /** Only until the release has ended. */
  readonly PreviousSpec?: ServiceSpecJson;
}

export interface ReleaseFileJson {
  readonly Name: string;
  /** The ID of the version. It is random, and says nothing of the content. */
  readonly ID: string;
  readonly Outcome: "created" | "changed" | "unchanged";
}

export interface ReleaseProgressJson {
  readonly Name: string;
  /** "stays" is for a new service that outlasts the failure of a first deploy. */
  readonly State: "waiting" | "working" | "done" | "failed" | "stays";
  readonly ReadyTasks: number;
  readonly WantedTasks: number;
  readonly Note: string;
}

export interface ReleaseJson {
  readonly Stack: string;
  readonly Number: number;
  readonly State: ReleaseStateJson;
  readonly User: string;
  /** Absent in the answer of a request that makes the release. */
  readonly CreatedAt?: string;
  readonly EndedAt?: string;
  /** Ends in "-dirty" if files differed from it. Empty outside of a repository. */
  readonly GitCommit: string;
  readonly Place?: ProjectPlaceJson;
  readonly Files: readonly string[];
  /** Absent in brief answers. */
  readonly Compose?: string;
  /** For a rollback, the number of the release whose content this one has. */
  readonly RollbackTo?: number;
  /** For a release that `skep env` has made: the names of the variables. */
  readonly ChangedVariables?: readonly string[];
  readonly IgnoresTraffic?: boolean;
  /** What was changed while this was the newest release, oldest first. */
  readonly ByHand?: readonly HandChangeJson[];
  /** Only in the answer for one release: the leader has registry logins that were lent for its stack. */
  readonly HasLentLogins?: boolean;
  readonly Services: readonly ReleaseServiceJson[];
  readonly Networks: readonly {
    readonly ID: string;
    readonly Name: string;
    readonly IsNew: boolean;
    /** Set if the network existed, and the release turns its encryption on. */
    readonly GetsEncrypted?: boolean;
  }[];
  readonly Secrets: readonly ReleaseFileJson[];
  readonly Configs: readonly ReleaseFileJson[];
  readonly Failure?: { readonly Message: string; readonly TaskID: string; readonly Log: string };
  /** Only in GET /stacks/{name}/releases/{number}, for the newest release. After a failure it is that of the way back. */
  readonly Progress?: readonly ReleaseProgressJson[];
}

/** The answer of a deploy, a rollback, and their dry runs. */
export interface ReleaseCreatedJson {
  readonly Release: ReleaseJson;
  /** Nothing would change, so no release was made, and `Release` is the present one. */
  readonly Unchanged: boolean;
  readonly Warnings: readonly string[];
  /** The warnings which say that a service no longer finds its data. */
  readonly DataChanges?: readonly string[];
  /** Unless the request has the guard header, their texts are among the warnings too. */
  readonly Findings?: readonly GuardFindingJson[];
  /** In a rollback: a database keeps its image, although the earlier release had another one. */
  readonly SkipsDowngrade?: boolean;
  /** In the dry run of a rollback: what the earlier release was made from. */
  readonly Inputs?: InputsJson;
}

export function isUnderWay({ State }: ReleaseJson): boolean {
  return State === "deploying" || State === "undoing";
}
