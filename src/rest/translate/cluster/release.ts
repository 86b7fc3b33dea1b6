import type { WhoAmIJson } from "../../../api/wire/access.ts";
import { deployerKeyMark } from "../../../api/wire/build.ts";
import type {
  KeptFileJson,
  ReleaseFileJson,
  ReleaseJson,
  ReleaseProgressJson,
  ReleaseServiceJson,
} from "../../../api/wire/release.ts";
import { databaseJson } from "../../../api/wire/service.ts";
import type { CreateReleaseRequestInput } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { KeptFiles } from "../../../gen/skep/KeptFiles.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep, ReleaseStepInput } from "../../../gen/skep/ReleaseStep.ts";
import type { RollbackOptions } from "../../../gen/skep/RollbackOptions.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { StepProgress } from "../../../gen/skep/StepProgress.ts";
import { databaseOf, isDatabase } from "../../../model/database.ts";
import { isHealthyProbeStatus } from "../../../model/routes/update-probe.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { timestampJson } from "../fields/time.ts";
import { blockerField } from "../services/blocker.ts";
import { serviceSpecJson } from "../services/service-spec.ts";
import { checkoutJson, readCheckout } from "./checkout.ts";
import { fetchesField } from "./image-fetch.ts";

const states = {
  RELEASE_DEPLOYING: "deploying",
  RELEASE_UNDOING: "undoing",
  RELEASE_DEPLOYED: "deployed",
  RELEASE_FAILED: "failed",
} as const;
const actions = {
  STEP_KEEP: "keep",
  STEP_CREATE: "create",
  STEP_UPDATE: "update",
  STEP_RETRY: "retry",
  STEP_RECORD: "record",
  STEP_REMOVE: "remove",
} as const;
const pruneWords = { released: "released", all: "all", none: "none" };
const valuesWords = { auto: "auto", keep: "keep", restore: "restore" };
const textLengthMax = 256;
const filesMax = 100;
/** As many as a release may have secrets and configs. */
const privateContentsMax = 2_000;
const pathLengthMax = 4_096;
/** One week, which is safely below the 24-day limit of Node's timers. */
const timeoutNanosMax = 7 * 24 * 3600 * 1e9;

/**
 * The JSON of a release, a numbered deploy or rollback of a stack. It omits secret data, credentials and build keys.
 */
export function releaseJson(release: Release): ReleaseJson {
  const { origin, meta, endedAt, failure, rollbackTo } = release;
  const filesOf = (table: string): ReleaseFileJson[] =>
    release.files
      .filter((file) => file.table === table)
      .map(({ name, id, outcome }) => ({
        Name: name,
        ID: id,
        Outcome: outcome as ReleaseFileJson["Outcome"],
      }));
  // `basedOn` is the number of the release that this one is a delta against, or 0.
  const changedVariables = origin?.inputs?.basedOn ? origin.inputs.changed : [];
  return {
    Stack: release.stack,
    Number: release.number,
    State: states[release.state],
    User: origin?.user ?? "",
    ...(meta?.createdAt && { CreatedAt: timestampJson(meta.createdAt) }),
    ...(endedAt && { EndedAt: timestampJson(endedAt) }),
    GitCommit: origin?.gitCommit ?? "",
    ...(origin?.place && {
      Place: {
        Folder: origin.place.folder,
        RepositoryMarks: origin.place.repositoryMarks,
        FolderInRepository: origin.place.folderInRepository,
        ...(origin.place.checkout && { Checkout: checkoutJson(origin.place.checkout) }),
      },
    }),
    Files: origin?.files ?? [],
    ...(origin?.compose && { Compose: origin.compose }),
    ...(changedVariables.length > 0 && { ChangedVariables: changedVariables }),
    ...(rollbackTo > 0 && { RollbackTo: rollbackTo }),
    ...(release.untouched && { Untouched: release.untouched.names }),
    ...(release.ignoresTraffic && { IgnoresTraffic: true }),
    ...(release.isTransient && { Transient: true }),
    ...(release.byHand && {
      ByHand: release.byHand.changes.map(({ user, at, kind, name, fields, isCarried }) => ({
        User: user,
        At: timestampJson(at),
        Kind: kind,
        Name: name,
        Fields: fields,
        IsCarried: isCarried,
      })),
    }),
    Services: release.steps.map(stepJson),
    Networks: release.networks.map(({ id, name, isNew, getsEncrypted }) => ({
      ID: id,
      Name: name,
      IsNew: isNew,
      ...(getsEncrypted && { GetsEncrypted: true }),
    })),
    Secrets: filesOf("secret"),
    Configs: filesOf("config"),
    ...(failure && {
      Failure: { Message: failure.message, TaskID: failure.taskId, Log: failure.log },
    }),
  };
}

export function keptFilesField(kept: KeptFiles | null | undefined): { KeptFiles?: KeptFileJson[] } {
  if (!kept) return {};
  const kinds = ["secret", "config"] as const;
  return { KeptFiles: kinds.flatMap((Kind) => kept[`${Kind}s`].map((Name) => ({ Kind, Name }))) };
}

export function progressJson(step: StepProgress): ReleaseProgressJson {
  return {
    Name: step.name,
    State: step.state as ReleaseProgressJson["State"],
    ReadyTasks: step.readyTasks,
    WantedTasks: step.wantedTasks,
    Note: step.note,
    ...blockerField(step.blocker),
    ...(step.isUp && { IsUp: true }),
    ...fetchesField(step.fetches),
    ...(step.awaits && {
      Awaits: {
        Service: step.awaits.service,
        Condition: step.awaits.condition,
        IsTransferring: step.awaitsTransfer ?? false,
      },
    }),
  };
}

/** Reads what a deploy and a rollback have in common. Throws status 400. */
export function readReleaseOptions(
  body: JsonObject,
  identity: WhoAmIJson | undefined,
): CreateReleaseRequestInput {
  const place = body.object("Place");
  const facts = body.object("CheckoutFacts");
  const files = body.texts("Files");
  if (files.length > filesMax) throw body.invalidField("Files", `there are more than ${filesMax}`);
  return {
    ...(body.has("Ticket") && { ticket: shortText(body, "Ticket") }),
    origin: {
      user: userOf(identity, shortText(body, "Client")),
      gitCommit: shortText(body, "GitCommit"),
      files,
      compose: body.text("Compose"),
      requestId: shortText(body, "RequestID"),
      ...(place && {
        place: {
          folder: shortText(place, "Folder"),
          repositoryMarks: place.texts("RepositoryMarks"),
          folderInRepository: shortText(place, "FolderInRepository"),
          ...readCheckout(place),
        },
      }),
    },
    revision: shortText(body, "Revision"),
    ...(facts && {
      checkoutFacts: {
        lineage: shortText(facts, "Lineage"),
        goneFiles: facts.texts("GoneFiles"),
        ineffectiveFiles: facts.texts("IneffectiveFiles"),
        privateContents: readPrivateContents(facts),
      },
    }),
    untouchedServices: body.texts("Untouched"),
    ignoresTraffic: body.flag("IgnoreTraffic"),
    dependencies: body.texts("Dependencies"),
    upgradedServices: body.texts("Upgraded"),
    neededServices: body.texts("Needed"),
    renewsVolumes: body.flag("RenewVolumes"),
    prune: body.enumValue("Prune", pruneWords, "released"),
    timeoutMs: Math.ceil(body.integer("Timeout", { max: timeoutNanosMax }) / 1e6),
  };
}

/** Throws status 400. */
export function readRollbackOptions(options: JsonObject): RollbackOptions {
  return {
    allowsDowngrade: options.flag("AllowDowngrade"),
    retainedSecrets: options.texts("KeepSecrets"),
    retainedConfigs: options.texts("KeepConfigs"),
    retainsChanges: options.flag("KeepChanges"),
    values: options.enumValue("Values", valuesWords, ""),
  };
}

export type ReadStep = Omit<ReleaseStepInput, "spec"> & { readonly spec: ServiceSpec };

/** Reads one item of `Services`, given its already parsed `spec`. Throws status 400. */
export function readStep(item: JsonObject, spec: ServiceSpec): ReadStep {
  const registryAuth = item.text("RegistryAuth");
  const container = spec.task?.container && { ...spec.task.container, registryAuth };
  return {
    spec: { ...spec, task: spec.task && { ...spec.task, container: container ?? null } },
    dependsOn: item.objects("DependsOn", (dependency) => ({
      service: dependency.text("Service"),
      condition: dependency.text("Condition"),
    })),
    buildKey: shortText(item, "BuildKey"),
  };
}

/** The authenticated user name. On the local socket that is only a uid, so the name that the client claims is added. */
export function userOf(identity: WhoAmIJson | undefined, client: string): string {
  const user = identity?.User ?? "";
  return identity?.Via === "socket" && client !== "" ? `${client} (${user})` : user;
}

function stepJson({
  name,
  image,
  action,
  dependsOn,
  spec,
  before,
  wasStopped,
  staysStopped,
  keepsTasks,
  ranOtherSpec,
  routeCheck,
  damage,
  buildKey,
}: ReleaseStep): ReleaseServiceJson {
  const failing = (routeCheck?.answers ?? [])
    .filter(({ status }) => !isHealthyProbeStatus(status))
    .map(({ route, status }) => ({ Route: route, Status: status }));
  return {
    Name: name,
    Image: image,
    ...(buildKey !== "" && { IsBuilt: true }),
    ...(buildKey.startsWith(deployerKeyMark) && { IsDeployersBuild: true }),
    Action: actions[action],
    ...(wasStopped && !staysStopped && { WasStopped: true }),
    ...(keepsTasks && { KeepsTasks: true }),
    ...(ranOtherSpec && { RanOtherSpec: true }),
    ...(damage && { WasBroken: true }),
    ...(failing.length > 0 && { FailingRoutes: failing }),
    ...(routeCheck?.failsVisitors && { FailsVisitors: true }),
    DependsOn: dependsOn.map(({ service, condition }) => ({
      Service: service,
      Condition: condition,
    })),
    ...(spec && { Spec: serviceSpecJson(spec) }),
    ...(before && { PreviousSpec: serviceSpecJson(before) }),
    ...(isDatabase(spec) && { Database: databaseJson(databaseOf(spec)) }),
    ...(isDatabase(before) && { PreviousDatabase: databaseJson(databaseOf(before)) }),
  };
}

function readPrivateContents(facts: JsonObject) {
  const contents = facts.objects("PrivateContents", (content) => ({
    table: content.enumValue("Kind", { secret: "secret", config: "config" }, "secret"),
    name: shortText(content, "Name"),
    path: shortText(content, "Path", pathLengthMax),
  }));
  if (contents.length <= privateContentsMax) return contents;
  throw facts.invalidField("PrivateContents", `there are more than ${privateContentsMax}`);
}

function shortText(object: JsonObject, name: string, lengthMax = textLengthMax): string {
  const text = object.text(name);
  if (text.length <= lengthMax) return text;
  throw object.invalidField(name, `it is longer than ${lengthMax} characters`);
}
