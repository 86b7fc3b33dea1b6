import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ContainerSummaryJson } from "../../../src/api/wire/container.ts";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import type { SwarmJson } from "../../../src/api/wire/swarm.ts";
import type { InfoJson } from "../../../src/api/wire/system.ts";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { must } from "../../../src/base/assert.ts";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import { buildTestImage, type TestImageOptions } from "../images/test-image.ts";
import { until } from "../until.ts";
import { TestDaemon } from "./test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "./test-hosts.ts";

export interface TestClusterOptions {
  readonly managers: number;
  readonly workers?: number;
  /** Number of hosts whose daemon is not in the cluster. */
  readonly spares?: number;
  /** Images that are loaded on every host. */
  readonly images?: readonly TestImageOptions[];
  /** Additional arguments for every daemon. */
  readonly daemonArgs?: readonly string[];
  /** The build that all daemons begin with, if not today's. */
  readonly build?: string;
  /** Turns off the encryption that a new swarm has by default, for tests of plain VXLAN. */
  readonly isPlain?: boolean;
  /** Runs for each host before its daemon starts. */
  readonly prepare?: (daemon: TestDaemon) => Promise<void>;
}

/** The container of a task, with its daemon and its first process. */
export interface TaskContainer {
  readonly daemon: TestDaemon;
  readonly id: string;
  readonly taskId: string;
  readonly pid: number;
}

/** A cluster of real daemons on test hosts, created by the CLI. Always call `destroy` at the end. */
export class TestCluster {
  readonly network: TestNetwork;
  readonly managers: readonly TestDaemon[];
  readonly workers: readonly TestDaemon[];
  readonly spares: readonly TestDaemon[];

  private constructor(network: TestNetwork, options: TestClusterOptions) {
    const daemons = network.hosts.map(
      (host) => new TestDaemon(host, "skepd", options.daemonArgs ?? []),
    );
    for (const daemon of daemons) daemon.build = options.build ?? daemon.build;
    const workersEnd = options.managers + (options.workers ?? 0);
    this.network = network;
    this.managers = daemons.slice(0, options.managers);
    this.workers = daemons.slice(options.managers, workersEnd);
    this.spares = daemons.slice(workersEnd);
  }

  /** Starts the daemons, creates the cluster and loads the images. Removes everything again if that fails. */
  static async create(options: TestClusterOptions): Promise<TestCluster> {
    const { managers, workers = 0, spares = 0, images = [] } = options;
    const network = await createHosts(managers + workers + spares);
    const cluster = new TestCluster(network, options);
    try {
      for (const daemon of cluster.daemons) await options.prepare?.(daemon);
      await Promise.all(cluster.daemons.map((daemon) => daemon.start()));
      await cluster.#loadImages(images);
      if (managers > 0) await cluster.#join(options.isPlain ? ["--encrypted=false"] : []);
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
    return cluster;
  }

  /** Managers first, then workers, then spares. */
  get daemons(): readonly TestDaemon[] {
    return [...this.managers, ...this.workers, ...this.spares];
  }

  /** Managers and workers. */
  get members(): readonly TestDaemon[] {
    return [...this.managers, ...this.workers];
  }

  get first(): TestDaemon {
    return must(this.managers[0], "the first manager");
  }

  /** Ends and removes everything. Copies the logs to $SKEP_TEST_LOGS if that is set. */
  async destroy(): Promise<void> {
    keepLogs(this.daemons);
    await this.network.destroy();
  }

  /** The leader's daemon, according to the other managers or `by`. */
  async leader(by: TestDaemon = this.first): Promise<TestDaemon> {
    return await until("a leader", 10_000, async () => {
      const nodes = await nodesOf(by).catch(() => []);
      const leader = nodes.find((node) => node.ManagerStatus?.Leader === true);
      const ip = leader?.ManagerStatus?.Addr?.split(":")[0];
      return this.managers.find((daemon) => daemon.host.ip === ip);
    });
  }

  /** The first manager that is not this one. */
  otherManager(than: TestDaemon | undefined): TestDaemon {
    const other = this.managers.find((daemon) => daemon !== than);
    return must(other, "another manager");
  }

  /** The containers of the service's running tasks on these daemons. */
  async containersOf(
    service: string,
    daemons: readonly TestDaemon[] = this.members,
  ): Promise<TaskContainer[]> {
    const perDaemon = daemons.map(async (daemon) => {
      const all = await getJson<ContainerSummaryJson[]>(daemon, "/containers/json");
      const own = all.filter(({ Labels }) => Labels["com.docker.swarm.service.name"] === service);
      return await Promise.all(
        own.map(async ({ Id, Labels }) => {
          const path = `/containers/${Id}/json`;
          const { State } = await getJson<{ State: { Pid: number } }>(daemon, path);
          const taskId = Labels["com.docker.swarm.task.id"] ?? "";
          return { daemon, id: Id, taskId, pid: State.Pid };
        }),
      );
    });
    return (await Promise.all(perDaemon)).flat();
  }

  /**
   * Sets the heartbeat period. A new leader waits twice that time for a node before it moves the node's tasks. The
   * default of 5 s may be too short to restart a killed daemon on a busy machine, so tests that need the same
   * containers afterwards set a longer one.
   */
  async heartbeatEvery(period: string): Promise<void> {
    await skep(this.first, "swarm", "update", "--dispatcher-heartbeat", period);
  }

  /** Waits until exactly `count` tasks are running and no others are wanted. */
  async converged(
    service: string,
    count: number,
    { timeoutMs = 30_000, by = this.first }: { timeoutMs?: number; by?: TestDaemon } = {},
  ): Promise<TaskJson[]> {
    let last = "";
    try {
      return await until(`${count} tasks of ${service}`, timeoutMs, async () => {
        const tasks = await tasksOf(by, service).catch(() => undefined);
        if (tasks === undefined) return undefined;
        last = describeTasks(tasks);
        const wanted = tasks.filter((task) => task.DesiredState === "running");
        const running = wanted.filter((task) => task.Status.State === "running");
        return running.length === count && wanted.length === count ? running : undefined;
      });
    } catch (error) {
      throw new Error(`${String(error)}; tasks: ${last}`);
    }
  }

  // Hundreds of clusters are made, so the archives and the tokens go through the API, which saves starts of the CLI.
  async #loadImages(images: readonly TestImageOptions[]): Promise<void> {
    for (const [index, image] of images.entries()) {
      const archive = await buildTestImage(image);
      const { stateDir } = must(this.daemons[0], "a daemon").host;
      writeFileSync(join(stateDir, `image${index}.tar`), archive); // Some callers load it elsewhere.
      const loading = this.daemons.map(async (daemon) => {
        const { body } = await daemon.api("POST", "/images/load?quiet=1", archive, 120_000);
        const answer = JSON.stringify(body);
        if (!answer.includes("Loaded image")) throw new Error(`cannot load an image: ${answer}`);
      });
      await Promise.all(loading);
    }
  }

  async #join(initFlags: readonly string[]): Promise<void> {
    const { first } = this;
    await skep(first, "swarm", "init", "--advertise-addr", first.host.ip, ...initFlags);
    const { Manager, Worker } = (await getJson<SwarmJson>(first, "/swarm")).JoinTokens;
    for (const daemon of this.managers.slice(1)) await joinWith(Manager, daemon, first);
    await Promise.all(this.workers.map((daemon) => joinWith(Worker, daemon, first)));
    await until("every node ready", 20_000, async () => {
      const nodes = await nodesOf(first);
      const reachable = nodes.filter((node) => node.ManagerStatus?.Reachability === "reachable");
      const ready = nodes.filter((node) => node.Status.State === "ready");
      return ready.length === this.members.length && reachable.length === this.managers.length;
    });
  }
}

/** Copies the daemons' logs to $SKEP_TEST_LOGS if that is set. */
export function keepLogs(daemons: readonly TestDaemon[]): void {
  const keep = process.env["SKEP_TEST_LOGS"];
  if (keep === undefined) return;
  mkdirSync(keep, { recursive: true });
  const time = new Date().toISOString(); // The next cluster gets the same names.
  for (const { host, logFile } of daemons) {
    try {
      copyFileSync(logFile, join(keep, `${time}-${host.name}.log`));
    } catch {
      // The daemon never started.
    }
  }
}

/** Runs the skep CLI with this daemon. Resolves with its output, or rejects with it if the command fails. */
export async function skep(daemon: TestDaemon, ...args: string[]): Promise<string> {
  return succeeded(`skep ${args.join(" ")}`, await daemon.skep(...args));
}

/** Like `skep`, with the docker CLI. */
export async function docker(daemon: TestDaemon, ...args: string[]): Promise<string> {
  return succeeded(`docker ${args.join(" ")}`, await daemon.docker(...args));
}

/** The output of a command that must fail. Rejects if it succeeds. */
export function failed(what: string, { exitCode, stdout, stderr }: CommandResult): string {
  if (exitCode === 0) throw new Error(`${what} should fail but said: ${stdout}`);
  return stdout + stderr;
}

/** The body of a GET request. Rejects unless the status is 200. */
export async function getJson<T>(daemon: TestDaemon, path: string, timeoutMs = 30_000): Promise<T> {
  const { status, body } = await daemon.api("GET", path, undefined, timeoutMs);
  if (status !== 200) throw new Error(`GET ${path}: ${status} ${JSON.stringify(body)}`);
  return body as T;
}

/** Joins the cluster of `manager` with its join token. */
export async function joinSwarm(
  daemon: TestDaemon,
  role: "worker" | "manager",
  manager: TestDaemon,
): Promise<void> {
  const token = (await skep(manager, "swarm", "join-token", "-q", role)).trim();
  await joinWith(token, daemon, manager);
}

export async function nodesOf(daemon: TestDaemon): Promise<NodeJson[]> {
  return await getJson<NodeJson[]>(daemon, "/nodes");
}

export async function swarmInfo(daemon: TestDaemon): Promise<InfoJson["Swarm"]> {
  return (await getJson<InfoJson>(daemon, "/info")).Swarm;
}

/** The node id of this daemon. */
export async function nodeIdOf(daemon: TestDaemon): Promise<string> {
  return (await swarmInfo(daemon)).NodeID;
}

export async function serviceOf(daemon: TestDaemon, name: string): Promise<ServiceJson> {
  return await getJson<ServiceJson>(daemon, `/services/${name}`);
}

/** All tasks of the service in the cluster's state. */
export async function tasksOf(daemon: TestDaemon, service: string): Promise<TaskJson[]> {
  const filters = encodeURIComponent(JSON.stringify({ service: [service] }));
  return await getJson<TaskJson[]>(daemon, `/tasks?filters=${filters}`);
}

/** A description of tasks for failure messages, such as "1:running/running". */
export function describeTasks(tasks: readonly TaskJson[]): string {
  const words = tasks.map(({ Slot, Status, DesiredState }) => {
    return `${Slot}:${Status.State}/${DesiredState}${Status.Err ? ` (${Status.Err})` : ""}`;
  });
  return words.join(", ");
}

/**
 * The body of `url`, requested from the host or, with `pid`, from that process's network namespace. Rejects on any
 * failure.
 */
export async function httpGet(from: TestHost | number, url: string): Promise<string> {
  const curl = ["curl", "-sS", "-f", "-m", "3", "--noproxy", "*", url];
  if (typeof from !== "number") return await from.exec(curl);
  const result = await tryCommand("nsenter", [`--net=/proc/${from}/ns/net`, ...curl]);
  return succeeded(`GET ${url}`, result);
}

/** A sorted copy, to compare sets. */
export function sorted(texts: Iterable<string>): string[] {
  return [...texts].sort((a, b) => (a < b ? -1 : Number(a > b)));
}

/** Process ids by task id. */
export function pidsOf(containers: readonly TaskContainer[]): Map<string, number> {
  return new Map(containers.map(({ taskId, pid }) => [taskId, pid]));
}

async function joinWith(token: string, daemon: TestDaemon, manager: TestDaemon): Promise<void> {
  const advertise = ["--advertise-addr", daemon.host.ip];
  await skep(daemon, "swarm", "join", "--token", token, ...advertise, `${manager.host.ip}:2377`);
}

function succeeded(what: string, { exitCode, stdout, stderr }: CommandResult): string {
  if (exitCode !== 0) throw new Error(`${what}: exit ${exitCode}: ${stderr}${stdout}`);
  return stdout;
}
