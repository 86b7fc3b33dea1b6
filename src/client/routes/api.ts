import type { WhoAmIJson } from "../../api/wire/access.ts";
import type { ClockResetJson } from "../../api/wire/clock-reset.ts";
import type * as volume from "../../api/wire/cluster-volume.ts";
import type { IdJson } from "../../api/wire/common.ts";
import type { ConfigJson } from "../../api/wire/config.ts";
import type { ContainerSummaryJson } from "../../api/wire/container.ts";
import type { QueueJson, QueueRequestJson } from "../../api/wire/deploy-queue.ts";
import type { NodeDiskJson, NodePruneJson } from "../../api/wire/disks.ts";
import type { DryRunResponseJson } from "../../api/wire/dry-run.ts";
import type { ExpiryJson, ObjectRemovalJson } from "../../api/wire/expiry.ts";
import type { FileVersionJson } from "../../api/wire/file-version.ts";
import type {
  JournalJson,
  JournalQuery,
  TimelineJson,
  TimeSeriesResponseJson,
} from "../../api/wire/history.ts";
import type { HostReportJson } from "../../api/wire/host-report.ts";
import type * as image from "../../api/wire/image.ts";
import type { ClusterMetricsJson, MetricsHistoryJson } from "../../api/wire/metrics.ts";
import type { NetworkCreateResponseJson, NetworkJson } from "../../api/wire/network.ts";
import type { NetworkCheckJson } from "../../api/wire/network-check.ts";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";
import { privilegesDryRunPath, type WithheldKeysJson } from "../../api/wire/privileges.ts";
import type * as problem from "../../api/wire/problem.ts";
import type {
  FilesFoundJson,
  FilesQueryJson,
  FilesReadJson,
} from "../../api/wire/project-files.ts";
import type * as release from "../../api/wire/release.ts";
import type { DelegatedLoginsJson } from "../../api/wire/release.ts";
import type * as body from "../../api/wire/requests.ts";
import type { RevisionJson } from "../../api/wire/revision.ts";
import type { MaintenanceJson, RouteListJson, RouteTopJson } from "../../api/wire/route.ts";
import type { JobRunJson, StartedRunJson } from "../../api/wire/run.ts";
import type { SecretJson } from "../../api/wire/secret.ts";
import type * as service from "../../api/wire/service.ts";
import type {
  AcceptedStateJson,
  ReconnectJson,
  ReconnectResultJson,
  SwarmJson,
  SwarmSpecJson,
  UnlockKeyJson,
} from "../../api/wire/swarm.ts";
import type { AcmeJson, AcmeSetJson, SiteCaJson } from "../../api/wire/swarm-acme.ts";
import type { AddressJson, AddressSpecJson } from "../../api/wire/swarm-address.ts";
import type { RestoredSwarmJson } from "../../api/wire/swarm-backup.ts";
import type { SwarmCheckJson, SwarmCheckQuery } from "../../api/wire/swarm-check.ts";
import type * as repo from "../../api/wire/swarm-repository.ts";
import type { HeldJson } from "../../api/wire/swarm-resume.ts";
import type { InfoJson, VersionInfoJson } from "../../api/wire/system.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import type { DeployIntentJson, UserChangeJson, UsersJson } from "../../api/wire/user.ts";
import type {
  StackValuesJson,
  VariableChangeJson,
  VariableJson,
} from "../../api/wire/variables.ts";
import type { VolumeJson } from "../../api/wire/volume.ts";
import type * as backup from "../../api/wire/volume-backup.ts";
import { Caller } from "./caller.ts";

/** A typed method for each route that Skep's clients call. `Caller.at` says which arguments they take. */
export abstract class Api<Stream, Upload> extends Caller<Stream, Upload> {
  readonly system = {
    ping: this.at("/_ping").getStream<Stream>,
    version: this.at("/version").get<VersionInfoJson>,
    info: this.at("/info").get<InfoJson>,
    events: this.at("/events").getStream<Stream, Filtered & Period & { tail?: number }>,
    logIn: this.at("/auth").send<void, Strings<"username" | "password" | "serveraddress">>,
    whoAmI: this.at("/access/whoami").get<WhoAmIJson>,
    allowedActions: this.at("/access/actions").get<string[], { action: readonly string[] }>,
    doctor: this.at("/system/doctor").get<HostReportJson>,
    disks: this.at("/system/disks").get<NodeDiskJson[], Flags<"local" | "largest">>,
    prune: this.at("/system/prune").post<NodePruneJson[], Flags<"local" | "all">>,
  };
  readonly swarm = {
    inspect: this.at("/swarm").get<SwarmJson>,
    init: this.at("/swarm/init").send<string, body.InitJson>,
    join: this.at("/swarm/join").send<void, body.JoinJson>,
    reconnect: this.at("/swarm/reconnect").send<ReconnectResultJson, ReconnectJson>,
    acceptState: this.at("/swarm/accept-state").post<AcceptedStateJson>,
    claim: this.at("/swarm/claim").post<string>,
    leave: this.at("/swarm/leave").post<void, Force>,
    update: this.at("/swarm/update").send<void, SwarmSpecJson, Versioned & Rotations>,
    unlock: this.at("/swarm/unlock").send<void, UnlockKeyJson>,
    unlockKey: this.at("/swarm/unlockkey").get<UnlockKeyJson>,
    backUp: this.at("/swarm/backup").postStream<Stream, Flags<"stale">>,
    restore: this.at("/swarm/restore").post<RestoredSwarmJson, Addresses & { upload: Upload }>,
    adopt: this.at("/swarm/adopt").postStream<Stream, { name: string; secrets: boolean }>,
    problems: this.at("/swarm/problems").get<problem.ProblemsJson>,
    silence: this.at("/swarm/silence").send<problem.ProblemsJson, problem.SilenceSpecJson>,
    unsilence: this.at("/swarm/unsilence").send<problem.ProblemsJson, problem.SilenceSpecJson>,
    resume: this.at("/swarm/resume").post<HeldJson>,
    planClockReset: this.at("/swarm/clock-reset").get<ClockResetJson>,
    resetClock: this.at("/swarm/clock-reset").post<ClockResetJson>,
    journal: this.at("/swarm/journal").get<JournalJson, JournalQuery>,
    check: this.at("/swarm/check").get<SwarmCheckJson, SwarmCheckQuery>,
    metrics: this.at("/swarm/metrics").get<ClusterMetricsJson, MetricsQuery>,
    timeline: this.at("/swarm/timeline").get<
      TimelineJson,
      Period & Strings<"stack" | "service" | "node">
    >,
    timeSeries: this.at("/swarm/curves").get<TimeSeriesResponseJson, TimeSeriesQuery>,
    paths: this.at("/swarm/paths").get<volume.FoundPathJson[], Filtered>,
  };
  readonly acme = {
    inspect: this.at("/swarm/acme").get<AcmeJson>,
    set: this.at("/swarm/acme").send<AcmeJson, AcmeSetJson>,
    unset: this.at("/swarm/acme").delete<void>,
    retry: this.at("/swarm/acme/retry").post<AcmeJson>,
    siteCa: this.at("/swarm/site-ca").get<SiteCaJson>,
    rotateSiteCa: this.at("/swarm/site-ca/rotate").post<SiteCaJson>,
  };
  readonly addresses = {
    list: this.at("/swarm/addresses").get<AddressJson[]>,
    add: this.at("/swarm/addresses").send<AddressJson, AddressSpecJson>,
    remove: this.at("/swarm/addresses/{name}").delete<void>,
  };
  readonly users = {
    list: this.at("/swarm/users").get<UsersJson>,
    create: this.at("/swarm/users/{name}/create").send<void, UserChangeJson>,
    update: this.at("/swarm/users/{name}/update").send<void, UserChangeJson>,
    remove: this.at("/swarm/users/{name}").delete<void>,
  };
  readonly webhook = {
    inspect: this.at("/swarm/webhook").get<problem.WebhookJson>,
    set: this.at("/swarm/webhook").send<problem.WebhookJson, problem.WebhookSpecJson>,
    unset: this.at("/swarm/webhook").delete<void>,
    test: this.at("/swarm/webhook/test").post<problem.WebhookJson>,
  };
  readonly receivers = {
    list: this.at("/swarm/webhooks").get<problem.WebhookListJson>,
    inspect: this.at("/swarm/webhooks/{name}").get<problem.WebhookJson>,
    set: this.at("/swarm/webhooks/{name}").send<problem.WebhookJson, problem.WebhookSpecJson>,
    unset: this.at("/swarm/webhooks/{name}").delete<void>,
    test: this.at("/swarm/webhooks/{name}/test").post<problem.WebhookJson>,
  };
  readonly repository = {
    inspect: this.at("/swarm/repository").get<repo.RepositoryJson>,
    set: this.at("/swarm/repository").send<
      repo.RepositorySetJson,
      Partial<repo.RepositorySpecJson>
    >,
    unset: this.at("/swarm/repository").delete<void>,
    backUp: this.at("/swarm/repository/backup").post<repo.RepositoryJson, Flags<"images">>,
    check: this.at("/swarm/repository/check").send<void, repo.RepositoryCheckRequestJson>,
    list: this.at("/swarm/repository/list").send<
      repo.SavedSwarmJson[],
      repo.RepositoryAccessJson,
      Flags<"partial">
    >,
    restore: this.at("/swarm/repository/restore").send<
      RestoredSwarmJson,
      repo.RepositoryRestoreJson
    >,
  };
  readonly nodes = {
    list: this.at("/nodes").get<NodeJson[], Filtered>,
    inspect: this.at("/nodes/{id}").get<NodeJson>,
    update: this.at("/nodes/{id}/update").send<void, NodeSpecJson, Versioned>,
    remove: this.at("/nodes/{id}").delete<void, Force>,
    metrics: this.at("/nodes/{id}/metrics").get<MetricsHistoryJson, Strings<"seconds">>,
  };
  readonly services = {
    list: this.at("/services").get<service.ServiceJson[], Filtered & Flags<"status">>,
    inspect: this.at("/services/{id}").get<service.ServiceJson, Flags<"status">>,
    create: this.at("/services/create").send<service.ServiceCreateResponseJson, Spec>,
    update: this.at("/services/{id}/update").send<Updated, Spec, UpdateQuery>,
    remove: this.at("/services/{id}").delete<void>,
    rebalance: this.at("/services/{id}/rebalance").post<void>,
    pause: this.at("/services/{id}/pause").post<void>,
    resume: this.at("/services/{id}/resume").post<void>,
    stop: this.at("/services/{id}/stop").post<void>,
    start: this.at("/services/{id}/start").post<void>,
    run: this.at("/services/{id}/run").send<Partial<Created & StartedRunJson>, body.RunJson>,
    trigger: this.at("/services/{id}/trigger").post<StartedRunJson>,
    logs: this.at("/services/{id}/logs").getStream<Stream, LogQuery>,
    revisions: this.at("/services/{id}/revisions").get<RevisionJson[]>,
    failures: this.at("/services/{id}/failures").get<problem.FailureJson[]>,
    metrics: this.at("/services/{id}/metrics").get<MetricsHistoryJson, Strings<"seconds">>,
    dryRun: this.at("/services/dry-run").send<DryRunResponseJson, body.DryRunJson>,
    withheld: this.at(privilegesDryRunPath).send<WithheldKeysJson, { Services: Spec[] }>,
  };
  readonly jobRuns = {
    list: this.at("/swarm/runs").get<JobRunJson[], Strings<"service">>,
    inspect: this.at("/swarm/runs/{name}").get<JobRunJson>,
    logs: this.at("/swarm/runs/{name}/logs").getStream<Stream, LogQuery>,
    cancel: this.at("/swarm/runs/{name}/cancel").post<void>,
  };
  readonly tasks = {
    list: this.at("/tasks").get<TaskJson[], Filtered>,
    inspect: this.at("/tasks/{id}").get<TaskJson>,
    logs: this.at("/tasks/{id}/logs").getStream<Stream, LogQuery>,
    metrics: this.at("/tasks/{id}/metrics").get<MetricsHistoryJson, Strings<"seconds">>,
    exec: this.at("/tasks/{id}/exec").send<Created, body.ExecJson>,
    debug: this.at("/tasks/{id}/debug").send<Created, body.DebugJson>,
    forward: this.at("/tasks/{id}/forward").post<Created, { port: number }>,
  };
  readonly stacks = {
    expiries: this.at("/expiries").get<ExpiryJson[]>,
    end: this.at("/stacks/{name}").delete<void, Flags<"volumes">>,
    remove: this.at("/stacks/{name}/objects").delete<ObjectRemovalJson[]>,
    logs: this.at("/stacks/{name}/logs").getStream<Stream, LogQuery>,
    checkRights: this.at("/stacks/{name}/rights/dry-run").send<void, DeployIntentJson>,
    findFiles: this.at("/stacks/{name}/files/dry-run").send<FilesFoundJson, FilesQueryJson>,
    readFiles: this.at("/stacks/{name}/files/read").sendStream<Stream, FilesReadJson>,
    storeFiles: this.at("/stacks/{name}/files").postStream<
      Stream,
      { size: number; upload: Upload }
    >,
  };
  readonly variables = {
    list: this.at("/stacks/{name}/variables").get<VariableJson[]>,
    values: this.at("/stacks/{name}/variables/values").get<StackValuesJson>,
    change: this.at("/stacks/{name}/variables").send<void, VariableChangeJson>,
  };
  readonly releases = {
    listAll: this.at("/releases").get<release.ReleaseJson[]>,
    list: this.at("/stacks/{name}/releases").get<release.ReleaseJson[]>,
    inspect: this.at("/stacks/{name}/releases/{number}").get<release.ReleaseJson, Flags<"brief">>,
    deploy: this.at("/stacks/{name}/releases").send<Released, Deploy>,
    dryRunDeploy: this.at("/stacks/{name}/releases/dry-run").send<Released, Deploy>,
    rollBack: this.at("/stacks/{name}/rollback").send<Released, Rollback, To>,
    dryRunRollBack: this.at("/stacks/{name}/rollback/dry-run").send<Released, Rollback, To>,
    joinQueue: this.at("/stacks/{name}/queue").send<QueueJson, QueueRequestJson>,
    leaveQueue: this.at("/stacks/{name}/queue").delete<void, Strings<"ticket">>,
    delegateLogins: this.at("/stacks/{name}/logins").send<void, DelegatedLoginsJson>,
    cancel: this.at("/stacks/{name}/cancel").send<void, { Client: string; Release: number }>,
    removeAll: this.at("/stacks/{name}/releases").delete<void>,
  };
  readonly routes = {
    list: this.at("/routes").get<RouteListJson, Filtered & Flags<"traffic">>,
    top: this.at("/routes/top").get<
      RouteTopJson,
      { name: string; seconds: number; until: number; limit: number }
    >,
    startMaintenance: this.at("/routes/maintenance").send<void, MaintenanceJson, Strings<"names">>,
    endMaintenance: this.at("/routes/maintenance").delete<void, Strings<"names">>,
  };
  readonly networks = {
    list: this.at("/networks").get<NetworkJson[], Filtered>,
    inspect: this.at("/networks/{id}").get<NetworkJson, Flags<"verbose">>,
    create: this.at("/networks/create").send<NetworkCreateResponseJson, body.NetworkCreateJson>,
    update: this.at("/networks/{id}/update").send<void, { Encrypted: boolean }>,
    remove: this.at("/networks/{id}").delete<void>,
    check: this.at("/networks/check").post<NetworkCheckJson, Strings<"network">>,
  };
  readonly secrets = this.#files<SecretJson>("secrets");
  readonly configs = this.#files<ConfigJson>("configs");
  readonly volumes = {
    list: this.at("/volumes").get<{ Volumes: VolumeJson[] | null }, Filtered>,
    inspect: this.at("/volumes/{name}").get<VolumeJson>,
    create: this.at("/volumes/create").send<VolumeJson, body.VolumeCreateJson>,
    remove: this.at("/volumes/{name}").delete<void, Force>,
    prune: this.at("/volumes/prune").post<Pruned<"VolumesDeleted", string>, Filtered>,
  };
  readonly clusterVolumes = {
    list: this.at("/swarm/volumes").get<volume.ClusterVolumeJson[], Filtered>,
    inspect: this.at("/swarm/volumes/{name}").get<volume.ClusterVolumeJson[], Strings<"transfer">>,
    remove: this.at("/swarm/volumes/{name}").delete<volume.RemovedCopiesJson, Strings<"copy">>,
    prune: this.at("/swarm/volumes/prune").post<volume.RemovedCopiesJson, Flags<"all" | "dryRun">>,
    move: this.at("/swarm/volumes/{name}/move").post<volume.TransferStartedJson, Strings<"node">>,
    use: this.at("/swarm/volumes/{name}/use").post<volume.TransferStartedJson, UseQuery>,
    files: this.at("/swarm/volumes/{name}/files").post<
      Created,
      Strings<"action" | "path" | "node">
    >,
    filesOfCopy: this.at("/swarm/volumes/{name}/copies/{copy}/files").post<
      Created,
      Strings<"action" | "path">
    >,
    restoreCopy: this.at("/swarm/volumes/{name}/copies/{copy}/restore/{target}").post<
      volume.TransferStartedJson,
      Strings<"node"> & Flags<"alone" | "giveUpHost">
    >,
  };
  readonly backups = {
    listAll: this.at("/swarm/backups").get<backup.VolumeBackupJson[], Flags<"all" | "partial">>,
    list: this.at("/swarm/volumes/{name}/backups").get<
      backup.VolumeBackupJson[],
      Flags<"all" | "partial">
    >,
    forget: this.at("/swarm/volumes/{name}/backups").delete<backup.ForgottenJson>,
    status: this.at("/swarm/volumes/{name}/backup").get<backup.BackupStatusJson>,
    start: this.at("/swarm/volumes/{name}/backup").post<IdJson>,
    planRestore: this.at("/swarm/volumes/{name}/restore-plan").get<
      backup.RestorePlanJson,
      Restore & Strings<"into">
    >,
    restore: this.at("/swarm/volumes/{name}/restore").post<Restoring, Restore>,
    restoreInto: this.at("/swarm/volumes/{name}/restore/{target}").post<Restoring, Restore>,
    verify: this.at("/swarm/volumes/{name}/verify").post<backup.VerifyStartedJson, Strings<"at">>,
    fetch: this.at("/swarm/volumes/{name}/fetch").postStream<Stream, Strings<"at" | "path">>,
  };
  readonly images = {
    list: this.at("/images/json").get<image.ImageSummaryJson[], Filtered>,
    inspect: this.at("/images/{name*}/json").get<object>,
    history: this.at("/images/{name*}/history").get<image.ImageHistoryJson[]>,
    resolve: this.at("/distribution/{name*}/json").get<
      image.DistributionJson,
      { use: readonly string[] }
    >,
    create: this.at("/images/create").postStream<Stream, ImageSource & { upload: Upload }>,
    commit: this.at("/commit").postStream<Stream, CommitQuery>,
    load: this.at("/images/load").postStream<Stream, Flags<"quiet"> & { upload: Upload }>,
    save: this.at("/images/get").getStream<Stream, { names: readonly string[] }>,
    push: this.at("/images/{name*}/push").postStream<Stream, Strings<"tag">>,
    tag: this.at("/images/{name*}/tag").post<void, Strings<"repo" | "tag">>,
    remove: this.at("/images/{name*}").delete<image.ImageDeleteJson[], Force>,
    prune: this.at("/images/prune").post<Pruned<"ImagesDeleted", image.ImageDeleteJson>, Filtered>,
    pruneBuildCache: this.at("/build/prune").post<Pruned<"CachesDeleted", string>>,
  };
  readonly containers = {
    list: this.at("/containers/json").get<ContainerSummaryJson[], Filtered & Flags<"all">>,
    inspect: this.at("/containers/{id}/json").get<{ Name: string; Config: { Tty: boolean } }>,
    logs: this.at("/containers/{id}/logs").getStream<Stream, LogQuery>,
    exec: this.at("/containers/{id}/exec").send<Created, body.ExecJson>,
  };
  readonly execs = {
    inspect: this.at("/exec/{id}/json").get<{ ExitCode: number | null; Pid: number }>,
    resize: this.at("/exec/{id}/resize").post<void, TerminalSize>,
  };
  readonly runs = {
    inspect: this.at("/runs/{id}/json").get<{ ExitCode: number | null }>,
    resize: this.at("/runs/{id}/resize").post<void, TerminalSize>,
    interrupt: this.at("/runs/{id}/interrupt").post<void>,
  };

  #files<T>(kind: "secrets" | "configs") {
    return {
      list: this.at(`/${kind}`).get<T[], Filtered>,
      inspect: this.at(`/${kind}/{id}`).get<T>,
      create: this.at(`/${kind}/create`).send<IdJson, body.FileSpecJson>,
      update: this.at(`/${kind}/{id}/update`).send<
        FileVersionJson | undefined,
        body.FileSpecJson,
        Versioned
      >,
      addVersion: this.at(`/${kind}/{id}/versions`).send<FileVersionJson, { Data: string }>,
      remove: this.at(`/${kind}/{id}`).delete<void>,
    };
  }
}

/** Identifies an object by kind and ID, for calls such as `api[kind].logs(id)`. */
export type Ref<Kind> = { readonly kind: Kind; readonly id: string };
export type UpdateQuery = Versioned & {
  registryAuthFrom: "spec";
  rollback: "previous" | number;
  restoreValues: boolean;
};
export type LogQuery = Period & {
  tail: string | number;
  service: readonly string[];
  grep: string;
  before: number;
  after: number;
} & LogFlags;

type Strings<Name extends string> = Record<Name, string>;
type Flags<Name extends string> = Record<Name, boolean | number>;
type Filtered = Strings<"filters">;
type Force = Flags<"force">;
type Versioned = { version: number };
type To = { to: number };
/** In seconds since 1970. */
type Period = { since: number; until: number };
type TerminalSize = Record<"h" | "w", number | string>;
type LogFlags = Flags<
  "stdout" | "stderr" | "follow" | "timestamps" | "details" | "json" | "kept" | "access"
>;
type Rotations = Flags<"rotateWorkerToken" | "rotateManagerToken" | "rotateManagerUnlockKey">;
type Addresses = Strings<"advertiseAddr" | "listenAddr" | "dataPathAddr">;
type MetricsQuery = Strings<"service" | "node"> & Flags<"tasks">;
type TimeSeriesQuery = Period &
  Strings<"name" | "stack" | "service" | "node" | "after"> &
  Record<"kind" | "measures", string | readonly string[]> & { points: number };
type UseQuery = Strings<"node" | "copy"> & Flags<"empty" | "alone" | "giveUpHost">;
type Restore = Strings<"at" | "node" | "volumes"> &
  Flags<"alone" | "allowMetadataLoss" | "giveUpHost" | "partial">;
type ImageSource = Strings<
  "fromImage" | "tag" | "fromSrc" | "repo" | "message" | "platform" | "changes"
>;
type CommitQuery = Strings<"container" | "repo" | "author" | "comment" | "changes"> &
  Flags<"pause">;
type Created = { Id: string };
type Pruned<Key extends string, T> = Record<Key, T[] | null> & { SpaceReclaimed: number };
type Spec = service.ServiceSpecJson;
type Updated = service.ServiceUpdateResponseJson;
type Released = release.ReleaseCreatedJson;
type Rollback = release.ReleaseOptionsJson;
type Deploy = release.ReleaseRequestJson;
type Restoring = backup.RestoreStartedJson;
