import { copyFileSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { SwarmJson } from "../../src/api/wire/swarm.ts";
import type { TaskJson } from "../../src/api/wire/task.ts";
import { must } from "../../src/base/assert.ts";
import { forEachLimited, throwCombined } from "../../src/base/async/for-each-limited.ts";
import { errorMessage } from "../../src/base/errors.ts";
import {
  getJson,
  nodeIdOf,
  nodesOf,
  serviceOf,
  skep,
  swarmInfo,
  tasksOf,
} from "../../test/support/cluster/test-cluster.ts";
import { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { webImage } from "../../test/support/images/web-image.ts";
import { type RequestLoad, startRequestLoad } from "../../test/support/routes/request-load.ts";
import { until } from "../../test/support/until.ts";
import { countCpuOf } from "./cpu-time.ts";

const managerCount = 3;
const tasksPerNode = 4;
/** How many daemons start or join at a time. */
const concurrency = 4;
const updateWaves = 20;
const requestsPerSecond = 20;
const site = "shop.test";
const publishedPort = 8080;

/** Real daemons, the service "web", and what the benchmark does with them. The last host is the client's. */
export class Swarm {
  readonly daemons: readonly TestDaemon[];
  readonly managers: readonly TestDaemon[];
  readonly workers: readonly TestDaemon[];
  readonly replicas: number;
  readonly nodeIds = new Map<TestDaemon, string>();
  readonly #client: TestHost;
  readonly #waitTimeoutMs: number;
  /** The manager that gets the commands. */
  #manager: TestDaemon;

  /** Each wait fails after `waitTimeoutMs`. */
  constructor(hosts: readonly TestHost[], waitTimeoutMs: number) {
    this.daemons = hosts.slice(0, -1).map((host) => new TestDaemon(host));
    this.managers = this.daemons.slice(0, managerCount);
    this.workers = this.daemons.slice(managerCount);
    this.replicas = this.daemons.length * tasksPerNode;
    this.#client = must(hosts.at(-1), "the client's host");
    this.#manager = must(this.managers[0], "a manager");
    this.#waitTimeoutMs = waitTimeoutMs;
  }

  async startDaemons(build: string): Promise<void> {
    const image = await buildTestImage(webImage("1"));
    await forEach(this.daemons, async (daemon) => {
      daemon.build = build;
      countCpuOf(daemon);
      await daemon.start();
      const { body } = await daemon.api("POST", "/images/load?quiet=1", image, this.#waitTimeoutMs);
      const answer = JSON.stringify(body);
      if (!answer.includes("Loaded image")) throw new Error(`cannot load the image: ${answer}`);
    });
  }

  async init(): Promise<void> {
    await this.#skep(`swarm init --encrypted --advertise-addr ${this.#manager.host.ip}`);
  }

  async join(): Promise<void> {
    const { Manager, Worker } = (await getJson<SwarmJson>(this.#manager, "/swarm")).JoinTokens;
    for (const daemon of this.managers.slice(1)) await this.#joinWith(Manager, daemon);
    await forEach(this.workers, (daemon) => this.#joinWith(Worker, daemon));
    await this.#until("every node is ready", async () => {
      const ready = (await nodesOf(this.#manager)).filter(({ Status }) => Status.State === "ready");
      return ready.length === this.daemons.length;
    });
    for (const daemon of this.daemons) this.nodeIds.set(daemon, await nodeIdOf(daemon));
  }

  /** Resolves when all tasks run, and every node answers by the route and by the port. */
  async createService(): Promise<void> {
    await this.#skep("network create --driver overlay app");
    await this.#skep(
      `service create -d --name web --replicas ${this.replicas} --network app --no-healthcheck`,
      `--route ${site}:80,http=serve --publish ${publishedPort}:80`,
      `--update-parallelism ${Math.ceil(this.replicas / updateWaves)} skep-web:1`,
    );
    await this.running(this.replicas);
    const curl = ["curl", "-sSf", "-m", "10", "--noproxy", "*", "-H", `Host: ${site}`];
    for (const url of urlsOf(this.daemons)) {
      await this.#until(`${url} answers`, () => this.#client.exec([...curl, url]));
    }
  }

  /** Resolves with the tasks that run afterwards. */
  async scale(replicas: number): Promise<TaskJson[]> {
    await this.#until("the service is scaled", () =>
      this.#skep(`service scale -d web=${replicas}`),
    );
    return await this.running(replicas);
  }

  async update(): Promise<void> {
    await this.#until("the update begins", () =>
      this.#skep("service update -d --env-add VERSION=2 web"),
    );
    const { State, Message } = await this.#until("the update ends", async () => {
      const { UpdateStatus } = await serviceOf(this.#manager, "web");
      return /completed|paused/.test(UpdateStatus?.State ?? "") && UpdateStatus;
    });
    if (State !== "completed") throw new Error(Message);
  }

  leader(): Promise<TestDaemon> {
    return this.#until("there is a leader", async () => {
      const leader = (await nodesOf(this.#manager)).find((node) => node.ManagerStatus?.Leader);
      return this.managers.find((daemon) => this.nodeIds.get(daemon) === leader?.ID);
    });
  }

  /** Cuts the power of a manager's host, and resolves when its tasks run elsewhere. */
  async lose(lost: TestDaemon): Promise<void> {
    const other = this.managers.find((daemon) => daemon !== lost);
    this.#manager = must(other, "another manager");
    await lost.host.die();
    await this.running(this.replicas, this.nodeIds.get(lost));
  }

  /** Waits until exactly so many tasks run, and none of them is about to stop. */
  running(count: number, lostNodeId?: string): Promise<TaskJson[]> {
    return this.#until(`${count} tasks run`, async () => {
      const tasks = (await tasksOf(this.#manager, "web")).filter(
        ({ Status, NodeID }) => Status.State === "running" && NodeID !== lostNodeId,
      );
      const isStable = tasks.every(({ DesiredState }) => DesiredState === "running");
      return isStable && tasks.length === count && tasks;
    });
  }

  /** Asks the route and the port of these nodes in turn. */
  startRequests(daemons: readonly TestDaemon[]): RequestLoad {
    const [path, urls] = [`/run/netns/${this.#client.name}`, urlsOf(daemons).join(" ")];
    return startRequestLoad(path, urls, requestsPerSecond, (4 * this.#waitTimeoutMs) / 1000, site);
  }

  copyLogs(folder: string): void {
    mkdirSync(folder, { recursive: true });
    for (const [index, { logFile }] of this.daemons.entries()) {
      if (existsSync(logFile)) copyFileSync(logFile, join(folder, `h${index + 1}.log`));
    }
  }

  // A join that has timed out goes on in the background.
  async #joinWith(token: string, daemon: TestDaemon): Promise<void> {
    const args = ["--token", token, "--advertise-addr", daemon.host.ip, this.#manager.host.ip];
    await this.#until(
      `${daemon.host.name} joins`,
      async () =>
        (await swarmInfo(daemon)).LocalNodeState === "active" ||
        (await skep(daemon, "swarm", "join", ...args)),
    );
  }

  #skep(...parts: string[]): Promise<string> {
    return skep(this.#manager, ...parts.join(" ").split(" "));
  }

  // Calls fail during elections. Each one costs the managers CPU time, so a larger swarm is asked less often.
  async #until<T>(what: string, check: () => Promise<T | false | undefined>): Promise<T> {
    let lastError = "";
    const attempt = () =>
      check().catch((error: unknown) => {
        lastError = `; the last error was: ${errorMessage(error)}`;
        return undefined;
      });
    try {
      return await until(what, this.#waitTimeoutMs, attempt, 50 * this.daemons.length);
    } catch (error) {
      throw new Error(errorMessage(error) + lastError);
    }
  }
}

function urlsOf(daemons: readonly TestDaemon[]): string[] {
  return daemons.flatMap(({ host: { ip } }) => [`http://${ip}/`, `http://${ip}:${publishedPort}/`]);
}

async function forEach(
  daemons: readonly TestDaemon[],
  act: (daemon: TestDaemon) => Promise<void>,
): Promise<void> {
  throwCombined(await forEachLimited(daemons, concurrency, act));
}
