import { hasNoNetwork } from "../../api/syntax/compose-labels.ts";
import type { TaskReasonFacts } from "../../api/syntax/reasons/kinds.ts";
import { must } from "../../base/assert.ts";
import type { Clock } from "../../base/clock.ts";
import { defined } from "../../base/defined.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ContainerStatus } from "../../gen/skep/ContainerStatus.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { PortStatus } from "../../gen/skep/PortStatus.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { logOwnerOf } from "../../model/log-selector.ts";
import { usesHostNetwork } from "../../model/networks/host-network.ts";
import { taskHostname } from "../../model/networks/task-hostname.ts";
import { usesProjectFiles } from "../../model/project-files.ts";
import { routedPorts } from "../../model/routes/service-routes.ts";
import { containerIdOf } from "../../model/task-name.ts";
import { durationMs } from "../../model/time.ts";
import type { TaskImages } from "../../platform/worker/images/task-images.ts";
import type { KeptFolders } from "../../platform/worker/kept/kept-folders.ts";
import type { TaskFiles } from "../../platform/worker/mounts/task-files.ts";
import {
  blameReplacedFile,
  pastReplacedFiles,
} from "../../platform/worker/older-versions/replaced-files.ts";
import type { TaskVolumes } from "../../platform/worker/volumes/task-volumes.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import type { KeptLogs } from "../logs/kept-logs.ts";
import type { PrepareMounts } from "../volumes/mount-preparer.ts";
import { awaitListening } from "./await-listening.ts";
import { ContainerEvents, type OnContainer } from "./container-events.ts";
import { imageOfContainer } from "./container-image.ts";
import { withTimeForSetup } from "./first-setup.ts";
import {
  type HealthCheck,
  type HealthStatus,
  planHealthCheck,
  withStartPeriod,
} from "./health-check.ts";
import { type HealthProbe, type HealthView, HealthWatch } from "./health-watch.ts";
import { readHostNames } from "./name-files.ts";
import { planContainer, taskMounts } from "./plan-container.ts";
import type { RestartableContainers } from "./restarter.ts";
import { runHooks } from "./run-hooks.ts";
import { watchStart } from "./slow-start.ts";
import type { TaskController, TaskExit } from "./task-controller.ts";
import { failureOf, throwIfLost } from "./task-exit.ts";
import type { TaskNetworking } from "./task-networking.ts";

const defaultGraceMs = 10_000;
const preparationsMax = 3;

export interface ContainerTaskDeps {
  readonly nodeId: string;
  readonly describe: () => NodeDescription;
  readonly images: ImageStore;
  readonly taskImages: Pick<TaskImages, "obtain">;
  readonly runtime: ContainerRuntime;
  readonly networking: TaskNetworking;
  readonly volumes: TaskVolumes;
  readonly keptLogs?: Pick<KeptLogs, "keep">;
  readonly files: TaskFiles;
  readonly kept: KeptFolders;
  readonly assignments: () => AssignmentSet;
  readonly onContainer: OnContainer;
  /** Is told what a task waits for, and "" when that is over. */
  readonly onWait?: (taskId: string, note: string, reason?: TaskReasonFacts) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Carries out the steps of all tasks that run a container. */
export class ContainerTasks implements TaskController, RestartableContainers {
  readonly #deps: ContainerTaskDeps;
  readonly #events: ContainerEvents;
  readonly #failedChecks = new Map<string, HealthProbe>();
  readonly #health = new Map<string, HealthWatch>();

  constructor(deps: ContainerTaskDeps) {
    this.#deps = deps;
    this.#events = new ContainerEvents(deps);
  }

  async prepare(task: Task, signal: AbortSignal): Promise<void> {
    const id = containerIdOf(task.id);
    await this.#clear(id); // removes what an interrupted attempt has left
    const created = new AbortController();
    const create = () => this.#create(id, task, signal, created.signal);
    await pastReplacedFiles(create).finally(() => created.abort());
    this.#events.emit("create", id);
  }

  async start(task: Task, signal: AbortSignal): Promise<void> {
    const { runtime } = this.#deps;
    const id = containerIdOf(task.id);
    throwIfLost(task, runtime);
    const own = this.#healthCheck(task);
    let check = own && withStartPeriod(own, task.startPeriodMs);
    if (runtime.find(id)?.state === "created") {
      await this.#untilVolumesAreFree(id, task, signal);
      check &&= await withTimeForSetup(check, task, runtime);
      await runtime.start(id);
      this.#events.emit("start", id);
    }
    this.#events.watchOom(id);
    await runHooks(task, "post_start", this.#deps, signal);
    const ports = routedPorts(task.serviceAnnotations?.labels);
    if (check === undefined && ports.length === 0) return;
    const endStart = own && check && watchStart({ task, own, check }, this.#deps);
    const decided = new AbortController();
    const health = check
      ? this.#watchHealth(id, check, 0).settled
      : Promise.resolve("healthy" as const);
    const ready = health.then((status) => {
      endStart?.(status);
      return status === "healthy" && ports.length > 0
        ? this.#untilListening(task, ports, AbortSignal.any([signal, decided.signal]))
        : status;
    });
    const first = await Promise.race([ready, runtime.wait(id, signal)]).finally(() => {
      endStart?.();
      decided.abort();
    });
    if (typeof first !== "string") {
      if (first.exitCode === 0) return; // finished before the first health check
      this.#events.emitExit(id, first);
      throw new ClusterError("INTERNAL", failureOf(first));
    }
    if (first === "unhealthy") {
      throw new ClusterError("INTERNAL", "task: unhealthy container");
    }
  }

  async wait(task: Task, signal: AbortSignal): Promise<TaskExit> {
    const exit = await this.untilEnd(task, signal);
    await this.#release(task);
    return exit;
  }

  async untilEnd(task: Task, signal: AbortSignal, onUnhealthy?: () => void): Promise<TaskExit> {
    const id = containerIdOf(task.id);
    throwIfLost(task, this.#deps.runtime);
    this.#events.watchOom(id);
    const check = this.#healthCheck(task);
    void this.#deps.files.keepSaving(task, signal);
    // Only a task from before a restart of the daemon has no watch yet. It is serving, so its first probe can wait.
    const unhealthy =
      check === undefined
        ? new Promise<never>(() => {})
        : this.#watchHealth(id, check, check.intervalMs).unhealthy;
    const ended = await Promise.race([
      this.#deps.runtime.wait(id, signal),
      unhealthy.then(() => "unhealthy" as const),
    ]);
    if (ended === "unhealthy") {
      onUnhealthy?.();
      const exitCode = await this.halt(task);
      return {
        exitCode,
        error: `task: non-zero exit (${exitCode}): dockerexec: unhealthy container`,
      };
    }
    this.#events.emitExit(id, ended);
    this.#stopHealth(id);
    return { exitCode: ended.exitCode, error: failureOf(ended) };
  }

  canRunAgain(task: Task): boolean {
    const { runtime, volumes } = this.#deps;
    const id = containerIdOf(task.id);
    return runtime.reusable.canRerun(id) && volumes.mayRestart(task, runtime.spec(id).mounts);
  }

  async runAgain(task: Task): Promise<void> {
    const id = containerIdOf(task.id);
    this.#deps.volumes.markStarted(id);
    await this.#deps.files.save(task);
    await this.#deps.runtime.reusable.rerun(id);
    this.#failedChecks.delete(id);
    this.#events.emit("start", id);
  }

  async drain(task: Task, signal: AbortSignal): Promise<void> {
    if (task.spec?.oneOff) return; // It was never in rotation.
    const id = containerIdOf(task.id);
    this.#stopHealth(id); // Its probes would count as new connections.
    try {
      await this.#deps.networking.drain(task, id, signal);
    } catch (err) {
      signal.throwIfAborted();
      this.#deps.log.warn(
        { taskId: task.id, err },
        "stopping a task without waiting for its connections",
      );
    }
    await runHooks(task, "pre_stop", this.#deps, signal).catch((err: unknown) => {
      signal.throwIfAborted();
      this.#deps.log.warn({ taskId: task.id, err }, "stopping a task whose pre_stop has failed");
    });
  }

  async shutdown(task: Task): Promise<TaskExit> {
    const exitCode = await this.halt(task);
    await this.#release(task);
    return { exitCode, error: "" };
  }

  async halt(task: Task): Promise<number> {
    const { runtime } = this.#deps;
    const id = containerIdOf(task.id);
    this.#stopHealth(id);
    const info = runtime.find(id);
    let exitCode = info?.exit?.exitCode ?? 0;
    if (info !== undefined && info.state !== "exited") {
      const graceMs = durationMs(task.spec?.container?.stopGracePeriod ?? null, defaultGraceMs);
      const signal = task.spec?.container?.stopSignal ?? "";
      const exit = await this.#events.stop(id, { ...(signal === "" ? {} : { signal }), graceMs });
      exitCode = exit.exitCode;
    }
    return exitCode;
  }

  async remove(task: Task): Promise<void> {
    const { runtime, keptLogs } = this.#deps;
    const id = containerIdOf(task.id);
    if (keptLogs && runtime.find(id) && runtime.spec(id).log?.driver !== "none")
      await keptLogs.keep(logOwnerOf(task), runtime.logPath(id));
    await this.#clear(id);
  }

  containerStatus(task: Task): ContainerStatus | null {
    const info = this.#deps.runtime.find(containerIdOf(task.id));
    if (info === undefined) return null;
    const conflicts = defined({ conflicts: this.#deps.files.conflictsOf(info.id) });
    return {
      containerId: info.id,
      pid: info.pid,
      exitCode: info.exit?.exitCode ?? 0,
      ...conflicts,
    };
  }

  portStatus(task: Task): PortStatus | null {
    return this.#deps.networking.portStatus(task);
  }

  /** The health of a running task's container. Undefined without a health check. */
  healthOf(containerId: string): HealthView | undefined {
    return this.#health.get(containerId)?.view;
  }

  hasHealthCheck(task: Task): boolean {
    return this.#healthCheck(task) !== undefined;
  }

  /** The last health check of a container if it has failed, also after the container's end. */
  failedCheckOf(containerId: string): HealthProbe | undefined {
    const last = this.healthOf(containerId)?.log.at(-1) ?? this.#failedChecks.get(containerId);
    return last?.exitCode === 0 ? undefined : last;
  }

  async #create(id: string, task: Task, signal: AbortSignal, ended: AbortSignal): Promise<void> {
    const { images, runtime, networking, volumes, files } = this.#deps;
    const container = must(task.spec?.container, "container of a task");
    // The image is held until the runtime knows the container. A lease for so long would stop all removals.
    const image = await images.lease(async () => {
      const obtained = await this.#deps.taskImages.obtain(
        container.image,
        container.registryAuth,
        signal,
      );
      images.hold(obtained.id, ended);
      return obtained;
    });
    const node = this.#deps.describe();
    const hostname = taskHostname(task, { id: this.#deps.nodeId, description: node });
    const networkNamespacePath =
      usesHostNetwork(task.spec) || hasNoNetwork(container.labels)
        ? undefined
        : await networking.attach(task, id, hostname, signal);
    const assignments = this.#deps.assignments();
    const layerPaths = images.layerPaths(image);
    const request = {
      containerId: id,
      layerPaths,
      mounts: taskMounts(task, this.#deps.nodeId, node),
      imageVolumes: image.config.volumes,
      waiter: { signal, onWait: (reason: string) => this.#deps.onWait?.(task.id, reason) },
    };
    const prepare = async (wanted: PrepareMounts) =>
      await volumes.prepare(await this.#deps.kept.prepare(task, wanted), task, signal);
    try {
      const mounts = usesProjectFiles(task.spec)
        ? await files.prepare(task, container.user || image.config.user, request, signal, prepare)
        : await prepare(request);
      const spec = planContainer({
        task,
        nodeId: this.#deps.nodeId,
        node,
        image: image.config,
        layerPaths,
        networkNamespacePath,
        mounts,
        secrets: assignments.secret,
        configs: assignments.config,
        isComplete: assignments.isComplete,
        host: readHostNames(task, () => networking.gateway, networking.gatewayIps),
      });
      signal.throwIfAborted();
      await runtime
        .create({ ...spec, imageId: image.id })
        .catch((error: unknown) => blameReplacedFile(error, task, mounts));
    } catch (error) {
      await this.#clear(id);
      throw error;
    }
  }

  async #untilListening(task: Task, ports: number[], signal: AbortSignal): Promise<"healthy"> {
    const { runtime, clock, onWait } = this.#deps;
    const pid = runtime.find(containerIdOf(task.id))?.pid ?? 0;
    await awaitListening({ pid, ports, onWait: (why) => onWait?.(task.id, why) }, clock, signal);
    return "healthy";
  }

  async #untilVolumesAreFree(id: string, task: Task, signal: AbortSignal): Promise<void> {
    const { runtime, volumes, kept, nodeId, describe, onWait } = this.#deps;
    const { layerPaths, mounts: prepared } = runtime.spec(id);
    if (prepared.length === 0) return;
    const mounts = taskMounts(task, nodeId, describe());
    const waiter = { signal, onWait: (reason: string) => onWait?.(task.id, reason) };
    const request = { containerId: id, layerPaths, mounts, imageVolumes: [], waiter };
    if (await kept.beforeStart(task, request, signal)) await this.prepare(task, signal);
    for (let round = 1; ; round += 1) {
      await volumes.beforeStart({ ...request, mounts: kept.mountsOf(task, request) }, task, signal);
      // Only now has the predecessor stopped writing, so another file may be the right one.
      if (!(await this.#deps.files.beforeStart(task, signal)) || round === preparationsMax) break;
      await this.prepare(task, signal);
    }
    signal.throwIfAborted();
  }

  // Removes the container, its network and its volumes, as far as they exist.
  async #clear(id: string): Promise<void> {
    this.#stopHealth(id);
    this.#failedChecks.delete(id);
    const { runtime, networking, volumes } = this.#deps;
    await volumes.abandon(id);
    if (runtime.find(id) !== undefined) {
      const attributes = this.#events.attributes(id);
      await runtime.remove(id, { force: true });
      this.#deps.onContainer("destroy", id, attributes);
    }
    await volumes.release(id);
    this.#deps.files.sweep();
    await networking.detach(id);
  }

  // Releases the addresses, names and mounts of an exited container. Its logs are kept.
  async #release(task: Task): Promise<void> {
    const id = containerIdOf(task.id);
    this.#stopHealth(id);
    await this.#deps.runtime.reusable.finish(id);
    await this.#deps.files.save(task);
    await this.#deps.volumes.release(id);
    this.#deps.files.sweep();
    await this.#deps.networking.detach(id);
    await this.#deps.files.handBack(task);
  }

  #healthCheck(task: Task): HealthCheck | undefined {
    const container = task.spec?.container;
    const [{ runtime, images }, id] = [this.#deps, containerIdOf(task.id)];
    const own = runtime.find(id) && imageOfContainer(runtime.spec(id), images);
    const image = own ?? images.find(container?.image ?? "");
    return planHealthCheck(container?.healthcheck ?? null, image?.config.healthcheck);
  }

  #watchHealth(id: string, check: HealthCheck, firstProbeMs: number): HealthWatch {
    const existing = this.#health.get(id);
    if (existing !== undefined) return existing;
    const { runtime, clock } = this.#deps;
    const onChange = (status: HealthStatus) => this.#events.emit(`health_status: ${status}`, id);
    const watch = new HealthWatch(id, check, firstProbeMs, {
      runtime,
      clock,
      onChange,
      isEager: true,
    });
    this.#health.set(id, watch);
    return watch;
  }

  #stopHealth(id: string): void {
    // A container that has ended by itself fails its checks for that reason alone.
    const failed = this.#deps.runtime.find(id)?.state !== "exited" && this.failedCheckOf(id);
    if (failed) this.#failedChecks.set(id, failed);
    this.#health.get(id)?.stop();
    this.#health.delete(id);
  }
}
