import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import { sleep } from "../../../src/base/clock.ts";
import { runCommand } from "../../../src/base/command.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import type { Random } from "../../../src/base/random.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { printEmitted } from "../../../src/cli/session.ts";
import { emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import type {
  CommandDriver,
  DockerConnection,
} from "../../support/data-scenarios/commands/driver.ts";
import {
  type CommandResult,
  type Container,
  type LiveContainer,
  withPrograms,
} from "../../support/data-scenarios/driver.ts";
import {
  createHostFolders,
  hostFolder,
  sharedFolder,
} from "../../support/data-scenarios/host-folders.ts";
import { type Hostname, hostnames, stack } from "../../support/data-scenarios/project.ts";
import type { Outcome } from "../../support/data-scenarios/runner.ts";
import type { Fault } from "../../support/data-scenarios/step.ts";
import { aCluster } from "../../support/fakes/builders.ts";
import { writeFiles } from "../../support/folders.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { workerNode } from "../cluster/agent.ts";
import { HostClock } from "../world/sim-clock.ts";
import { type SimProcess, Timeline } from "../world/sim-timeline.ts";
import { SimDaemon, type SimHost } from "./daemon.ts";
import { connectAsDocker } from "./docker-connection.ts";
import { SimRegistry } from "./images.ts";
import { SimLeader } from "./manager.ts";
import { SimRuntime } from "./runtime.ts";
import { hasWaitingCommands, runWaitingCommands } from "./stand-ins/commands.ts";
import { nfsExport } from "./stand-ins/mount-table.ts";
import { commandTime } from "./stand-ins/pause.ts";

const downtimeMs = { daemon: 800, power: 2_000, outage: 30_000 };
const stepMaxMs = 200_000;

/** Plays the user and the programs. */
export interface Runner<Step> {
  run(steps: readonly Step[]): Promise<Outcome>;
  outcome(failure: string): Outcome;
}

/** A leader and three workers in this process, in simulated time. Their disks are real folders. */
export class SimDriver implements CommandDriver {
  readonly registry = new SimRegistry();
  readonly disks: readonly string[];
  readonly #folder: string;
  readonly #timeline = new Timeline();
  readonly #clock = new HostClock(this.#timeline).of(newProcess("world"));
  readonly #random: Random;
  readonly #leader: SimLeader;
  readonly #hosts = new Map<string, SimHost>();
  readonly #daemons = new Map<string, { daemon: SimDaemon; process: SimProcess }>();
  /** Whether a command runs and does not sleep. It may then be loading a module or reading a file. */
  #isCommandAwake = false;

  constructor(folder: string, seed: number) {
    this.#folder = folder;
    this.#random = seededRandom(seed);
    this.#leader = new SimLeader(this.#clock, this.#random);
    this.#leader.digestOf = (tag) => this.registry.digestOf(tag);
    this.disks = hostnames.map((name) => join(folder, name, "disk"));
    for (const disk of this.disks) createHostFolders(join(disk, hostFolder));
  }

  async run<Step>(runner: Runner<Step>, steps: readonly Step[]): Promise<Outcome> {
    await this.#mountSharedFolder();
    let outcome: Outcome | undefined;
    void this.#begin().then(async () => {
      outcome = await runner.run(steps);
    });
    while (outcome === undefined && this.#timeline.nowMs < stepMaxMs * steps.length + 10_000) {
      await turn();
      if (hasWaitingCommands()) await runWaitingCommands();
      else if (!this.#isCommandAwake || this.#leader.openCalls > 0) this.#timeline.step();
    }
    const state = outcome && !outcome.failure ? [] : this.#leader.describe();
    for (const name of hostnames) this.#kill(name, true);
    void this.#leader.leadership.stop();
    const { failure, transcript, events } = outcome ?? runner.outcome("a command never ends");
    return {
      failure: failure ?? this.#leader.errors[0],
      transcript: [...transcript, ...state],
      events,
    };
  }

  writeProject(files: Readonly<Record<string, string>>): string {
    writeFiles(join(this.#folder, stack), files);
    return join(this.#folder, stack, "compose.yaml");
  }

  async skep(line: string): Promise<CommandResult> {
    const lines: string[] = [];
    const print = (text: string) => void lines.push(text);
    const session = {
      ...{
        client: this.#leader,
        print,
        warn: print,
        emit: printEmitted,
        terminal: false,
        columns: 80,
      },
      interrupted: new AbortController().signal,
      now: () => this.#clock.now(),
    };
    commandTime.sleep = async (ms) => {
      this.#isCommandAwake = false;
      await this.sleep(ms);
      this.#isCommandAwake = true;
    };
    this.#isCommandAwake = true;
    const words = ["-H", this.#leader.host, ...line.split(" ")];
    const program = await makeProgram(words, () => session);
    await program.parseAsync(words, { from: "user" }).catch((error: unknown) => {
      print(errorMessage(error));
      process.exitCode = 1;
    });
    this.#isCommandAwake = false;
    const isOk = !process.exitCode;
    process.exitCode = 0;
    return { isOk, output: lines.join("\n") };
  }

  get<T>(path: string): Promise<T> {
    return this.#leader.get(path);
  }

  connectAsDocker(): DockerConnection {
    return connectAsDocker(this.#leader.app);
  }

  async containers(): Promise<LiveContainer[]> {
    return withPrograms(await this.running());
  }

  async running(): Promise<Container[]> {
    return [...this.#hosts.values()].flatMap(({ runtime }) => runtime.running());
  }

  async setRepository(): Promise<void> {
    const { repository = null } = aCluster({
      repository: { id: "r", spec: { location: "/backups" } },
    });
    await this.#leader.store.update((tx) =>
      tx.update("cluster", { ...must(tx.cluster(), "a cluster"), repository }),
    );
  }

  async inject(
    kind: Fault["kind"],
    name: Hostname,
    whileDown?: () => Promise<void>,
  ): Promise<void> {
    if (kind === "leader") return this.#leader.elect();
    if (kind === "crash") return this.#hosts.get(name)?.runtime.kill("running");
    this.#kill(name, kind !== "daemon");
    await this.sleep(downtimeMs[kind]);
    if (kind === "outage") await whileDown?.();
    this.#start(name);
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#clock, ms);
  }

  async #mountSharedFolder(): Promise<void> {
    const script = 'mount -t tmpfs "$0" "$1" && mount --bind "$1" "$2" && mount --bind "$1" "$3"';
    await runCommand("sh", [
      "-c",
      script,
      nfsExport,
      ...this.disks.map((disk) => join(disk, sharedFolder)),
    ]);
  }

  async #begin(): Promise<void> {
    this.#leader.leadership.start();
    await this.#leader.leadership.started();
    for (const name of hostnames) {
      const [node, folder] = [workerNode(name), join(this.#folder, name)];
      await this.#leader.store.update((tx) => tx.create("node", node));
      this.#hosts.set(name, {
        folder,
        description: must(node.description, "a description"),
        runtime: new SimRuntime({ name, folder, clock: this.#clock, random: this.#random }),
        statuses: new Map(),
        assignments: emptyAssignmentSet,
      });
      this.#start(name);
    }
    await this.sleep(1_000);
  }

  #start(name: string): void {
    const process = newProcess(name);
    const daemon = new SimDaemon(must(this.#hosts.get(name), name), {
      clock: new HostClock(this.#timeline).of(process),
      random: this.#random,
      dispatcher: () => this.#leader.leadership.dispatcher,
      registry: this.registry,
      repository: { folder: this.#folder, snapshots: this.#leader.snapshots },
      agentOf: (id) => this.#daemons.get(id)?.daemon.agent,
    });
    this.#daemons.set(name, { daemon, process });
    void daemon.run();
  }

  #kill(name: string, withContainers: boolean): void {
    const running = this.#daemons.get(name);
    if (running) running.process.isAlive = false;
    running?.daemon.disconnect();
    this.#daemons.delete(name);
    if (withContainers) this.#hosts.get(name)?.runtime.kill("all");
  }
}

function newProcess(name: string): SimProcess {
  return { name, isAlive: true, pausedUntilMs: 0 };
}
