import { must } from "../../../../src/base/assert.ts";
import { errorMessage } from "../../../../src/base/errors.ts";
import { desiredReplicas } from "../../../../src/model/service-mode.ts";
import { isTerminal } from "../../../../src/model/task-state.ts";
import type { SimGround } from "../ground.ts";
import { Operator } from "./operator.ts";
import { findViolation, type Outcome, type ServiceState } from "./oracle.ts";
import { Programs } from "./programs.ts";
import { type Server, serversOf } from "./project.ts";
import { describeImage, Registry } from "./registry.ts";
import type { Action, Incident } from "./scenario.ts";
import { runCommand, settle, until, waitMaxMs } from "./waits.ts";
import { IncidentWorker } from "./worker.ts";

/** The leader has given up a silent node by then. */
const nodeDownMs = 30_000;

/** Runs the steps of an incident, and checks the promise about recovery after each. */
export class IncidentPlay {
  /** The commands, each with its output and the tasks after it. */
  readonly story: string[] = [];
  /** What has happened, each as often as it did. */
  readonly events: string[] = [];
  readonly #ground: SimGround;
  readonly #incident: Incident;
  readonly #registry = new Registry();
  readonly #programs = new Programs(this.#registry);
  readonly #operator: Operator;
  readonly #workers: IncidentWorker[];
  /** The commands since the cluster was last at rest. */
  #unsettled: (Outcome & { readonly service: Server })[] = [];

  constructor(ground: SimGround, incident: Incident) {
    [this.#ground, this.#incident] = [ground, incident];
    const { leader, clock } = ground;
    this.#operator = new Operator(incident.project, this.#registry, ground.folderOf("owner"));
    this.#workers = ["w1", "w2", "w3"].map(
      (name) => new IncidentWorker(name, leader, clock, this.#programs),
    );
    leader.digestOf = (reference) => this.#registry.find(reference).digest;
    ground.interruptAfterMs = waitMaxMs;
  }

  async startWorkers(): Promise<void> {
    for (const worker of this.#workers) await worker.start();
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    try {
      await this.#ground.pull("owner");
      const first = await runCommand(
        this.#ground,
        must(this.#operator.prepare({ kind: "deploy" }), "a command"),
        this.story,
      );
      if (first.result !== "success") return "the first deploy fails";
      await settle(this.#ground);
      this.#describeTasks();
      for (const { action } of this.#incident.steps) {
        const violation = await this.#take(action);
        if (violation) return violation;
      }
      return undefined;
    } catch (error) {
      return errorMessage(error);
    }
  }

  async #take(action: Action): Promise<string | undefined> {
    this.story.push(`\n# ${JSON.stringify(action)}`);
    this.events.push(action.kind, ...("version" in action ? [action.version] : []));
    if (action.kind === "lose node") {
      this.#workers.at(-1)?.powerOff();
      await this.#ground.sleep(nodeDownMs);
      if (await settle(this.#ground)) this.#unsettled = [];
      this.#describeTasks();
    }
    const line = this.#operator.prepare(action);
    if (line === undefined) return undefined;
    const violation = await this.#runAndCheck(action, line);
    this.#describeTasks();
    return violation;
  }

  async #runAndCheck(action: Action, line: string): Promise<string | undefined> {
    const { project } = this.#incident;
    const states = serversOf(project).map((service) => {
      const tag = this.#operator.tagOf(service);
      const file = { tag, image: this.#registry.find(tag) };
      return { service, file, before: this.#stateOf(service) };
    });
    const answer = await runCommand(this.#ground, line, this.story);
    const outcomes = states.map((state) => ({ ...state, ...answer, action }));
    const earlier = this.#unsettled;
    this.#unsettled = [...earlier, ...outcomes];
    if (earlier.length > 0) this.events.push("overlap");
    if (action.kind.endsWith("rollback")) this.events.push(`${action.kind}: ${answer.result}`);
    if (action.detachMs !== undefined && action !== this.#incident.steps.at(-1)?.action) {
      await this.#ground.sleep(action.detachMs);
      return undefined;
    }
    if (await settle(this.#ground)) this.#unsettled = [];
    for (const outcome of outcomes) {
      const overlapped = earlier.filter(({ service }) => service === outcome.service);
      const check = () => {
        const [after, { assets }] = [this.#stateOf(outcome.service), this.#programs];
        return findViolation({ ...outcome, project, overlapped, after, assets });
      };
      // A task may be waiting for its restart.
      if (!(await until(this.#ground, () => check() === undefined))) return check();
    }
    return undefined;
  }

  #stateOf(name: Server): ServiceState {
    const view = this.#ground.leader.store.view();
    const service = must(view.byName("service", `shop_${name}`), `the service ${name}`);
    const image = this.#programs.imageOf(service.spec?.task);
    const tag = service.spec?.task?.container?.image.replace(/@.*/, "") ?? "";
    const replicas = desiredReplicas(service) ?? 0;
    const nodes = this.#workers.filter(({ isUp }) => isUp).length;
    const started = this.#programs.containers.filter((container) => container.service === name);
    return {
      spec: { tag, image, replicas, works: this.#programs.works(name, image) },
      capacity: this.#incident.project.isOnePerNode ? Math.min(nodes, replicas) : replicas,
      serving: started.filter(({ isUp, works }) => isUp && works),
      pending: view
        .tasksOfService(service.id)
        .filter(({ status }) => status?.state === "PENDING")
        .map(({ spec }) => this.#programs.imageOf(spec)),
      started,
    };
  }

  #describeTasks(): void {
    const view = this.#ground.leader.store.view();
    for (const { id, spec, updateStatus } of view.all("service")) {
      const tasks = [...view.all("task")]
        .filter(({ serviceId, status }) => serviceId === id && !isTerminal(status?.state ?? "NEW"))
        .sort((a, b) => a.slot - b.slot)
        .map(
          (task) =>
            `.${task.slot} v${this.#programs.imageOf(task.spec).number} ${task.status?.state} ${task.nodeId || "-"}`,
        );
      const image = describeImage(this.#programs.imageOf(spec?.task));
      const title = `${spec?.annotations?.name} ${image} ${updateStatus?.state ?? ""}`.trim();
      this.story.push(`  | ${title}: ${tasks.join(", ") || "no live task"}`);
    }
  }
}
