import { join } from "node:path";
import { setTimeout as realSleep, setImmediate as turn } from "node:timers/promises";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { sleep } from "../../../src/base/clock.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import type { CallOptions } from "../../../src/client/connection/client.ts";
import type { Answer, Ground } from "../../support/changes/ground.ts";
import type { User } from "../../support/changes/steps.ts";
import { aSession, silence } from "../../support/fakes/session.ts";
import { writeFiles } from "../../support/folders.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { SimLeader } from "../data/manager.ts";
import { commandTime } from "../data/stand-ins/pause.ts";
import { HostClock } from "../world/sim-clock.ts";
import { Timeline } from "../world/sim-timeline.ts";
import { builtImages } from "./stand-ins/builder.ts";
import { heads } from "./stand-ins/git.ts";
import { consoleTime } from "./stand-ins/request-session.ts";
import { startWorker } from "./worker.ts";

const timeMaxMs = 3_600_000;
/** No scenario has nearly this many replicas. */
const newTasksPerSecondMax = 100;

interface Playable {
  /** Without it, there is one worker on which every task starts. */
  startWorkers?(): Promise<void>;
  run(): Promise<string | undefined>;
}

class HoldingLeader extends SimLeader {
  /** The next request for a release waits for this. */
  hold: (() => Promise<void>) | undefined;
  /** Called with the service from which `service run` requests a task. */
  onRun: ((service: string) => Promise<void>) | undefined;

  override async post<T>(path: string, options?: CallOptions): Promise<T> {
    const hold = path.includes("/releases") ? this.hold : undefined;
    if (hold) this.hold = undefined;
    await hold?.();
    const [, service] = /^\/services\/(.+)\/run\b/.exec(path) ?? [];
    if (service) await this.onRun?.(service);
    return await super.post(path, options);
  }
}

/** The product's command line, REST API and leader in this process, in simulated time. */
export class SimGround implements Ground {
  /** A command that takes longer gets a Ctrl-C. */
  interruptAfterMs = timeMaxMs;
  readonly #folder: string;
  readonly #timeline = new Timeline();
  readonly clock = new HostClock(this.#timeline).of({
    name: "world",
    isAlive: true,
    pausedUntilMs: 0,
  });
  readonly leader = new HoldingLeader(this.clock, seededRandom(1));
  readonly #commits: Readonly<Record<string, string>>[] = [];
  /** Time passes only while somebody waits for it, and not while a command loads a module. */
  #sleepers = 1;
  #commandStartMs = 0;

  constructor(folder: string) {
    this.#folder = folder;
    builtImages.clear();
    consoleTime.now = () => this.clock.now();
    // A command that has waited for long polls less often, which saves CPU time.
    commandTime.sleep = (ms) =>
      this.sleep(Math.max(ms, (this.clock.now() - this.#commandStartMs) / 3));
  }

  /** Resolves with the failure, if there is one. */
  async run(play: Playable): Promise<string | undefined> {
    const { leadership, errors } = this.leader;
    let outcome: { failure: string | undefined } | undefined;
    this.#onTaskLoop(() => {
      outcome ??= { failure: "tasks are created in a loop" };
    });
    leadership.start();
    void leadership.started().then(async () => {
      await (play.startWorkers?.() ?? startWorker(this.leader, this.clock));
      this.#sleepers -= 1;
      outcome = { failure: await play.run() };
    });
    while (outcome === undefined && this.#timeline.nowMs < timeMaxMs) {
      await turn();
      if (this.#sleepers + this.leader.openCalls > 0) this.#timeline.step();
      else await realSleep(1);
    }
    void leadership.stop();
    return outcome ? (outcome.failure ?? errors[0]) : "a command never ends";
  }

  #onTaskLoop(report: () => void): void {
    let [sinceMs, count] = [0, 0];
    this.leader.store.subscribe((events) => {
      if (this.clock.now() - sinceMs > 1_000) [sinceMs, count] = [this.clock.now(), 0];
      count += events.filter(({ kind, table }) => kind === "create" && table === "task").length;
      if (count > newTasksPerSecondMax) report();
    });
  }

  folderOf(user: User): string {
    return join(this.#folder, user);
  }

  async commit(files: Readonly<Record<string, string>>): Promise<void> {
    this.#commits.push(files);
  }

  /** Checks out a commit, by default the newest. */
  async pull(user: User, commit = this.#commits.length - 1): Promise<void> {
    heads.set(this.folderOf(user), commit);
    writeFiles(this.folderOf(user), this.#commits[commit] ?? {});
  }

  async skep(
    user: User,
    line: string,
    meanwhile?: () => Promise<void>,
  ): Promise<Answer & { readonly warnings: readonly string[]; readonly error: string }> {
    const warnings: string[] = [];
    const lines: string[] = [];
    let error = "";
    const print = (text: string) => void lines.push(text);
    this.#commandStartMs = this.clock.now();
    const interrupt = new AbortController();
    const timer = this.clock.setTimer(this.interruptAfterMs, () => interrupt.abort());
    const session = aSession({
      interrupted: interrupt.signal,
      client: this.leader,
      print,
      note: print,
      warn(text) {
        warnings.push(text);
        print(`WARNING: ${text}`);
      },
      now: () => this.clock.now(),
    });
    const [words, outer = ""] = [["-H", this.leader.host, ...line.split(" ")], process.env["CI"]];
    process.env["CI"] = user === "ci" ? "true" : "";
    this.leader.hold = meanwhile;
    const program = await makeProgram(words, () => session);
    silence(program);
    await program.parseAsync(words, { from: "user" }).catch((cause: unknown) => {
      error = errorMessage(cause);
      print(error);
      process.exitCode = 1;
    });
    timer.cancel();
    const exitCode = Number(process.exitCode ?? 0);
    [process.exitCode, process.env["CI"]] = [0, outer];
    return { exitCode, output: lines.join("\n"), warnings, error };
  }

  // Like Docker's client, it sends the spec back with empty objects.
  async dockerUpdate(service: string, flag: string, value: string): Promise<void> {
    const { ID, Spec, Version } = await this.get<ServiceJson>(`/services/${service}`);
    const [task, [name = "", text = ""]] = [Spec.TaskTemplate, value.split("=")];
    const others = task.ContainerSpec?.Env?.filter((one) => !one.startsWith(`${name}=`)) ?? [];
    task.Resources = { Limits: {}, Reservations: {} };
    if (flag === "--force") task.ForceUpdate = (task.ForceUpdate ?? 0) + 1;
    else if (flag === "--label-add") Spec.Labels[name] = text;
    else if (flag === "--mount-add") {
      const Target = value.replace(/.*dst=/, "");
      const mounts = task.ContainerSpec?.Mounts?.filter((one) => one.Target !== Target) ?? [];
      task.ContainerSpec = {
        ...task.ContainerSpec,
        Mounts: [...mounts, { Type: "tmpfs", Target }],
      };
    } else task.ContainerSpec = { ...task.ContainerSpec, Env: [...others, value] };
    await this.leader.post(`/services/${ID}/update`, {
      query: { version: Version.Index },
      body: Spec,
    });
  }

  get<T>(path: string): Promise<T> {
    return this.leader.get(path);
  }

  async codeOf(image: string): Promise<string | undefined> {
    return builtImages.get(image.replace(/.*@/, ""))?.content["CODE"];
  }

  async sleep(ms: number): Promise<void> {
    this.#sleepers += 1;
    await sleep(this.clock, ms);
    this.#sleepers -= 1;
  }
}
