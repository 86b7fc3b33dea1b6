import { composeServiceLabel } from "../../../../api/syntax/compose-labels.ts";
import { variableOf } from "../../../../api/syntax/secret-variable.ts";
import { routesLabel } from "../../../../api/syntax/service-labels.ts";
import { describeStorage } from "../../../../api/syntax/storage-path.ts";
import { must } from "../../../../base/assert.ts";
import { ClusterError, failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import type { ContainerSpec } from "../../../../gen/skep/ContainerSpec.ts";
import type { ExecCommand } from "../../../../gen/skep/ExecCommand.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../gen/skep/Task.ts";
import type { TaskSpecInput } from "../../../../gen/skep/TaskSpec.ts";
import { resolve } from "../../../../manager/common/resolve.ts";
import { createTask, type DecisionContext } from "../../../../manager/orchestrator/new-task.ts";
import { exclusiveFilesOf } from "../../../../model/database-files.ts";
import { pathConstraintOf } from "../../../../model/host-paths/path-constraint.ts";
import { fileVolumesOf } from "../../../../model/mounts/file-volumes.ts";
import { isServing } from "../../../../model/networks/endpoint-assignments.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { desiredReplicas, isGlobal, isGlobalJob } from "../../../../model/service-mode.ts";
import { strandedFilesOf } from "../../../../model/shared-database.ts";
import { isScaledToZero } from "../../../../model/stopped-service.ts";
import { confinedOptionLabels } from "../../../../model/task-options.ts";
import { checkContainer } from "../../../../model/validate/container.ts";
import { namedVolumesOf } from "../../../../model/volumes/task-volumes.ts";
import { dataVolumesOf } from "../../../../model/volumes/tracking.ts";
import { acceptsTasks } from "../../../../scheduler/filters/ready.ts";
import { dataAnchorOf } from "../../../../scheduler/volumes/path-anchor.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withFilesOf } from "./project-files.ts";

/** Added to the task's limits for PID 1, which idles while the command runs as an exec. */
const initOverhead = { memoryBytes: 16 * 2 ** 20, pids: 16 };

export interface OneOffPlan {
  readonly task: TaskInput;
  readonly warnings: readonly string[];
}

/** Builds the one-off task for a `service run` command. Throws a ClusterError if the command cannot run. */
export function planOneOff(
  view: StoreView,
  command: ExecCommand,
  context: DecisionContext,
  constraints: readonly string[] = [],
): OneOffPlan {
  const request = must(command.oneOff, "the request for a task");
  const service = resolve(view, "service", request.serviceId);
  const name = nameOf(service);
  if ((service.specVersion?.index ?? 0) !== request.specVersion) {
    throw new ClusterError("ABORTED", `service ${name} has just changed; run the command again`);
  }
  const deployed = deployedServiceOf(view, service);
  const { blocksMetadataByDefault = false } = deployed;
  const template = withFilesOf(
    view,
    deployed,
    templateTask({ ...service, blocksMetadataByDefault }, request.slot, context),
  );
  const running = view.tasksOfService(deployed.id).filter(isServing);
  // The volume of a written project file is recorded for the deployed service.
  const placed = template.kept ? { ...template, serviceId: deployed.id } : template;
  const nodeId = nodeFor(view, placed, running);
  const volumeNamesInUse = running
    .filter((task) => task.nodeId === nodeId)
    .flatMap((task) => namedVolumesOf(task).map((volume) => volume.name));
  const sharedVolumes = dataVolumesOf(view, service, template).filter(
    (volume) => volume.isWritable && volumeNamesInUse.includes(volume.name),
  );
  const sharedVolumesText = `volume ${sharedVolumes.map((volume) => volume.name).join(" and ")}`;
  // Files that only one process may have open, such as those of a database.
  const exclusiveFiles = running.length > 0 ? exclusiveFilesOf(deployed.spec) : undefined;
  const storageInUseText =
    sharedVolumes.length > 0
      ? sharedVolumesText
      : exclusiveFiles && describeStorage(exclusiveFiles.path);
  const runsDefaultCommand = command.args.length === 0 && request.entrypoint.length === 0;
  if (storageInUseText && runsDefaultCommand) {
    throw failedPrecondition(
      `service ${deployed.spec?.annotations?.name} is running with ${storageInUseText}, and a second copy of its program could damage the data; give a command, or scale the service to 0 first`,
    );
  }
  const isStranded = view.tasksOfService(deployed.id).some((task) => strandedFilesOf(view, task));
  if (isStranded && runsDefaultCommand) {
    throw failedPrecondition(
      `database ${nameOf(deployed)} may still be running on a node that is down, and a second server could damage the data; give a command`,
    );
  }
  const servicePlacement = template.spec?.placement;
  const placement = {
    ...servicePlacement,
    constraints: [...(servicePlacement?.constraints ?? []), ...constraints],
    maxReplicasPerNode: 0,
  };
  const spec = { ...oneOffSpec(template, command), placement: nodeId === "" ? placement : null };
  // Drop the routes label. Otherwise the task would join the ingress network, and not count as started until it listens
  // on the routed ports.
  const { [routesLabel]: _routes, ...labels } = template.serviceAnnotations?.labels ?? {};
  const serviceAnnotations = { name, labels };
  return {
    task: {
      ...template,
      spec,
      serviceAnnotations,
      serviceId: "",
      nodeId,
      jobIteration: null,
      logDriver: request.isDetached ? template.logDriver : null,
    },
    warnings:
      sharedVolumes.length > 0
        ? [`the command shares ${sharedVolumesText} with the running service`]
        : [],
  };
}

/**
 * Whether `planOneOff` would refuse the command because a volume's home copy (its one valid copy) is not usable yet.
 */
export function waitsForVolumes(
  view: StoreView,
  { oneOff }: ExecCommand,
  context: DecisionContext,
): boolean {
  const request = must(oneOff, "the request for a task");
  const service = resolve(view, "service", request.serviceId);
  const template = withFilesOf(view, service, templateTask(service, request.slot, context));
  return dataAnchorOf(view, template).kind === "wait";
}

// For `service run --build`, the client creates a zero-replica clone of a deployed service, sharing its data. Returns
// the original of such a clone, and any other service unchanged.
function deployedServiceOf(view: StoreView, service: Service): Service {
  const keyOf = ({ spec }: Service) => spec?.task?.container?.labels[composeServiceLabel];
  const [stack, key] = [stackOfSpec(service.spec), keyOf(service)];
  if (!key || !isScaledToZero(service)) return service;
  const isOriginal = (other: Service) =>
    stackOfSpec(other.spec) === stack &&
    !other.pendingDelete &&
    !isScaledToZero(other) &&
    (keyOf(other) === key || other.spec?.annotations?.name === `${stack}_${key}`);
  return [...view.all("service")].find(isOriginal) ?? service;
}

// The task that the service would create for the slot, but without the data in its anonymous volumes (`kept`), as
// with `docker compose run`.
function templateTask(service: Service, slot: number, context: DecisionContext): Task {
  const key = { slot: slotOf(service, slot), nodeId: "" };
  const { kept: _kept, ...task } = createTask(service, key, "RUNNING", context).task;
  return task;
}

/** The slot that the task imitates. `requested` 0 means the first slot. Global services have no slots, and get 0. */
function slotOf(service: Service, requested: number): number {
  const isPerNode = isGlobal(service) || isGlobalJob(service);
  const slots = isPerNode ? 0 : Math.max(1, desiredReplicas(service));
  if (requested <= slots) return isPerNode ? 0 : requested || 1;
  const name = service.spec?.annotations?.name;
  throw invalidArgument(`service ${name} has no slot ${requested}`);
}

/** The node on which the one-off task sees the same data as `template` would, or "" if any node will do. */
function nodeFor(view: StoreView, template: Task, running: readonly Task[]): string {
  const hasPersistentMount = template.spec?.container?.mounts.some(
    ({ type, source }) => type !== "TMPFS" && source !== "",
  );
  if (!hasPersistentMount && fileVolumesOf(template).length === 0) return "";
  // The anchor says whether the task's volumes pin it to a node, make it wait, or only suggest a node.
  const anchor = dataAnchorOf(view, template);
  if ("pin" in anchor) return anchor.pin.nodeId;
  if (anchor.kind === "wait") {
    const reason = anchor.explanation || "its volumes are changing hands; run the command again";
    throw failedPrecondition(`service ${template.serviceAnnotations?.name}: ${reason}`);
  }
  const nodeWithHostPaths = pathConstraintOf(view, template).nodes?.find(acceptsTasks);
  const sameSlotTask = running.find(({ slot }) => slot === template.slot);
  if (sameSlotTask) return sameSlotTask.nodeId;
  if (anchor.preferred) return anchor.preferred;
  return running[0]?.nodeId ?? nodeWithHostPaths?.id ?? "";
}

function oneOffSpec(template: Task, command: ExecCommand): TaskSpecInput {
  const spec = must(template.spec, "the task's spec");
  const original = must(spec.container, "the task's container");
  const { entrypoint, isDetached } = must(command.oneOff, "the request for a task");
  const container = {
    ...original,
    // Drop user labels, so that label-driven reverse proxies do not discover this container.
    labels: Object.fromEntries(
      Object.entries(original.labels).filter(
        ([key]) => /^(skep|com\.docker\.stack)\./.test(key) || confinedOptionLabels.includes(key),
      ),
    ),
    command: entrypoint.length > 0 ? entrypoint : original.command,
    // As in Docker, overriding the entrypoint also drops the service's arguments.
    args: command.args.length + entrypoint.length > 0 ? command.args : original.args,
    user: command.user || original.user,
    dir: command.workingDir || original.dir,
    openStdin: false,
    ...(isDetached
      ? { tty: command.tty, ...withVariables(original, command.env) }
      : // These settings apply to the idle PID 1, not to the command.
        { tty: false, init: "false", stopSignal: "SIGKILL" }),
  };
  checkContainer(container, template.serviceAnnotations?.labels);
  const { limits = null, reservations = null } = spec.resources ?? {};
  const overhead = isDetached ? { memoryBytes: 0, pids: 0 } : initOverhead;
  return {
    ...spec,
    oneOff: { serviceId: template.serviceId, ...(isDetached && { isDetached }) },
    container: { ...container, healthcheck: { test: ["NONE"] } },
    // Reserve no CPU or memory, so that the command can run on a node that the service has fully reserved.
    resources: {
      limits: limits && {
        ...limits,
        memoryBytes: limits.memoryBytes > 0 ? limits.memoryBytes + overhead.memoryBytes : 0,
        pids: limits.pids > 0 ? limits.pids + overhead.pids : 0,
      },
      reservations: reservations && { ...reservations, nanoCpus: 0, memoryBytes: 0 },
    },
    logDriver: isDetached ? spec.logDriver : { name: "none" },
    networks: spec.networks.map((network) => ({ ...network, aliases: [] })),
  };
}

// The user's variables are no templates, and replace those that secrets set.
function withVariables({ env, secrets }: ContainerSpec, variables: readonly string[]) {
  const names = variables.map((text) => text.replace(/=.*/s, ""));
  return {
    env: [...env, ...variables.map((text) => text.replaceAll("{{", '{{"{{"}}'))],
    secrets: secrets.filter(({ file }) => !names.includes(variableOf(file?.name) ?? "")),
  };
}
