import { join } from "node:path";
import { must } from "../../../../src/base/assert.ts";
import { errorMessage } from "../../../../src/base/errors.ts";
import type { Service } from "../../../../src/gen/skep/Service.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import { currentRevisionOf } from "../../../../src/model/specs/revisions.ts";
import { isTerminal } from "../../../../src/model/task-state.ts";
import { writeFiles } from "../../../support/folders.ts";
import type { SimGround } from "../ground.ts";
import { runCommand, settle, until, waitMaxMs } from "../incidents/waits.ts";
import { IncidentWorker } from "../incidents/worker.ts";
import { Oracle, type ServiceState, type Step } from "./oracle.ts";
import {
  composeFile,
  firstSettings,
  flagsFor,
  keyOf,
  type Settings,
  serviceName,
  settingsOf,
  settingsOfTask,
} from "./project.ts";
import type { Action, Outage } from "./scenario.ts";
import { World } from "./world.ts";

/** Long enough for each revision to get its turn, and to pass the monitor period. */
const restMs = 30_000;

/** Runs the steps of an outage, and asks the oracle after each. */
export class OutagePlay {
  /** The commands, each with its output and the tasks after it. */
  readonly story: string[] = [];
  /** What has happened, each as often as it did. */
  readonly events: string[] = [];
  readonly #ground: SimGround;
  readonly #outage: Outage;
  readonly #world: World;
  readonly #oracle: Oracle;
  readonly #workers: IncidentWorker[];
  /** What the compose file says. */
  #file = firstSettings;
  #lastValue = 1;
  /** The password that the application or the dependency has got last. */
  #newestPassword = 1;
  #oldPassword = 1;

  constructor(ground: SimGround, outage: Outage) {
    [this.#ground, this.#outage] = [ground, outage];
    const { leader, clock } = ground;
    this.#world = new World(outage.project);
    this.#oracle = new Oracle(outage.project, this.#world, firstSettings);
    this.#workers = ["w1", "w2"].map(
      (name) => new IncidentWorker(name, leader, clock, this.#world),
    );
    leader.digestOf = (name) => `sha256:${(/app:(\d+)/.exec(name)?.[1] ?? "").padStart(64, "0")}`;
    ground.interruptAfterMs = waitMaxMs;
  }

  async startWorkers(): Promise<void> {
    for (const worker of this.#workers) await worker.start();
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    const { project, steps } = this.#outage;
    try {
      await this.#ground.pull("owner");
      await runCommand(this.#ground, this.#deployLine(project.replicas), this.story);
      await this.#ground.sleep(restMs);
      if (project.isPeriodic) this.events.push("periodic");
      for (const { action } of steps) {
        this.story.push(`\n# ${JSON.stringify(action)}`);
        this.events.push("part" in action ? `change ${action.part}` : action.kind);
        if ("waits" in action) this.events.push("waiting version");
        if ("failsRelease" in action) this.events.push("failed release");
        const violation = await this.#take(action);
        this.#describeTasks();
        if (violation) return violation;
      }
      return undefined;
    } catch (error) {
      return errorMessage(error);
    }
  }

  async #take(action: Action): Promise<string | undefined> {
    const [before, runCount] = [this.#state(), this.#world.runs.length];
    const wasServing = this.#world.serving(before.replicas).length >= before.replicas;
    const { line, requested } = this.#prepare(action, before);
    const step: Step = { action, requested, before, runCount, wasServing };
    if (line !== undefined) {
      let written: ServiceState | undefined;
      const unsubscribe = this.#ground.leader.store.subscribe(() => {
        const now = this.#state();
        const hasChanged =
          keyOf(now.settings) !== keyOf(before.settings) || now.replicas !== before.replicas;
        if (hasChanged) written ??= now;
      });
      this.#oracle.beforeCommand(
        before,
        this.#liveTasks()
          .filter(({ desiredState }) => desiredState === "RUNNING")
          .map(settingsOfTask),
      );
      await runCommand(this.#ground, line, this.story);
      await settle(this.#ground);
      unsubscribe();
      const violation = this.#oracle.checkCommand(step, written ?? before, this.#state());
      if (violation) return violation;
    }
    await this.#ground.sleep(restMs);
    const check = () => this.#oracle.checkTasks(step, this.#state());
    if (!(await until(this.#ground, () => check() === undefined))) return check();
    await settle(this.#ground);
    this.#oracle.observe(this.#state());
    return undefined;
  }

  /** Does what comes before the action's command, and returns that command if there is one. */
  #prepare(action: Action, before: ServiceState): { line?: string; requested?: Settings } {
    const detach = this.#outage.project.isPeriodic ? " --detach" : "";
    switch (action.kind) {
      case "change":
        return this.#change(action, before, detach);
      case "scale":
        return { line: `service scale${detach} ${serviceName}=${action.replicas}` };
      case "restart":
        return { line: `service restart${detach} ${serviceName}` };
      case "unchanged write":
        return { line: `service update${detach} ${serviceName}` };
      case "resume":
        return { line: `service resume${detach} ${serviceName}` };
      case "undo":
        return { line: `service rollback${detach} ${serviceName}` };
      case "restore": {
        const number = Math.max(1, currentRevisionOf(this.#service()).number - action.back);
        return { line: `service rollback${detach} --to ${number} ${serviceName}` };
      }
      case "redeploy":
        return { line: this.#deployLine(before.replicas), requested: this.#file };
      case "images arrive":
        this.#world.missing.clear();
        return {};
      default:
        this.#changeDependency(action.kind);
        return {};
    }
  }

  #change(
    { part, isBroken, isMissing, waits, failsRelease }: Extract<Action, { kind: "change" }>,
    before: ServiceState,
    detach: string,
  ) {
    const isFollowing = part === "password" && this.#newestPassword !== before.settings.password;
    const value = isFollowing ? this.#newestPassword : this.#newValue();
    if (part === "password") this.#newestPassword = value;
    if (isBroken) this.#world.broken.add(value);
    if (isMissing) this.#world.missing.add(value);
    if (waits) this.#world.waiting.add(value);
    this.#file = { ...before.settings, [part]: value };
    const line =
      this.#outage.project.tool === "service"
        ? `service update${detach} ${flagsFor(part, before.settings, value)} ${serviceName}`
        : this.#deployLine(before.replicas, failsRelease);
    return { line, requested: this.#file };
  }

  #changeDependency(kind: "outage" | "recovery" | "new password" | "old password"): void {
    const { isUp, password } = this.#world.dependency;
    if (kind === "new password" && password === this.#newestPassword)
      this.#newestPassword = this.#newValue();
    this.#world.dependency = {
      outage: { isUp: false, password },
      recovery: { isUp: true, password },
      "new password": { isUp, password: this.#newestPassword },
      "old password": { isUp, password: this.#oldPassword },
    }[kind];
    if (this.#world.dependency.password !== password) this.#oldPassword = password;
    const cutOff = this.#world.reconnect();
    for (const worker of this.#workers) worker.crash(cutOff);
  }

  #deployLine(replicas: number, failsRelease = false): string {
    const { project } = this.#outage;
    const folder = this.#ground.folderOf("owner");
    writeFiles(folder, {
      "compose.yaml": composeFile(project, this.#file, replicas, failsRelease),
    });
    const file = join(folder, "compose.yaml");
    return project.tool === "deploy"
      ? `deploy -f ${file} --on-undo warn --wait-timeout 20s`
      : `stack deploy -c ${file} --detach=${project.isPeriodic} shop`;
  }

  #newValue(): number {
    this.#lastValue += 1;
    return this.#lastValue;
  }

  #service(): Service {
    return must(this.#ground.leader.store.view().byName("service", serviceName), "the service");
  }

  #state(): ServiceState {
    const { spec, updateStatus } = this.#service();
    return {
      settings: settingsOf(must(spec, "the spec")),
      replicas: spec?.replicated?.replicas ?? 0,
      isRollback: currentRevisionOf(this.#service()).cause !== "CAUSE_UPDATE",
      isPaused: updateStatus?.state.endsWith("PAUSED") === true,
      isAbandoned: updateStatus?.reason?.kind === "rollback-failed",
      outcome: currentRevisionOf(this.#service()).outcome,
    };
  }

  #liveTasks(): Task[] {
    const tasks = this.#ground.leader.store.view().tasksOfService(this.#service().id);
    return tasks.filter(({ status }) => !isTerminal(status?.state ?? "NEW"));
  }

  #describeTasks(): void {
    const { updateStatus } = this.#service();
    this.story.push(`  | spec: ${keyOf(this.#state().settings)}; ${updateStatus?.state ?? ""}`);
    for (const task of this.#liveTasks())
      this.story.push(`  | .${task.slot} ${task.status?.state}: ${keyOf(settingsOfTask(task))}`);
  }
}
