import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  nodeIdOf,
  serviceOf,
  skep,
  type TestCluster,
  type TestClusterOptions,
  tasksOf,
} from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { pause } from "../raft/consensus-scenario.ts";
import { type LoadResult, startRequestLoad } from "../routes/request-load.ts";
import { until } from "../until.ts";

const waitMs = 120_000;

/**
 * A web server that ends at once at its stop signal, and always has requests under way. It runs on the host's Node,
 * because busybox's server starts a process for each request and queues only nine connections.
 */
const server = `process.on("SIGTERM", () => process.exit());
require("http").createServer(({ url, socket }, answer) => {
  setTimeout(() => answer.end(url === "/client" ? socket.remoteAddress : process.env.NODE), 300);
}).listen(80, "0.0.0.0", 4096);`;

/** The managers run the web servers, and the worker runs the client. */
export const loadedCluster: TestClusterOptions = {
  managers: 3,
  workers: 1,
  images: [
    {
      tag: "skep-load:1",
      cmd: ["/node", "/server.js"],
      files: { "server.js": server },
      healthcheck: {
        Test: ["CMD-SHELL", "nc -w 1 127.0.0.1 80 </dev/null"],
        Interval: 60e9,
        StartPeriod: 60e9,
        StartInterval: 0.3e9,
      },
    },
  ],
};

/** The ways in which the client reaches the web servers. */
export const ways = ["short name", "tasks. name", "VIP", "published port"] as const;
export type Way = (typeof ways)[number];

/** The stack `shop` with three web servers, which answer with their node's id, and what may happen to it under load. */
export class LoadedStack {
  readonly #cluster: TestCluster;
  #version = 0;

  /** `cluster` must have been created from `loadedCluster`. */
  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  get worker(): TestDaemon {
    return must(this.#cluster.workers[0], "the worker");
  }

  /** Deploys a new version, and waits until it has replaced the old one. */
  async deploy(): Promise<void> {
    const { first } = this.#cluster;
    this.#version += 1;
    const file = join(first.host.stateDir, "stack.yml");
    writeFileSync(file, JSON.stringify(stackFile(this.#version)));
    await skep(
      first,
      "stack",
      "deploy",
      "--detach",
      "--resolve-image",
      "never",
      "-c",
      file,
      "shop",
    );
    await this.#settled(3);
    await this.#cluster.converged("shop_client", 1, { timeoutMs: waitMs });
  }

  /** Moves the tasks off a node, which is active again afterwards. */
  async drain(): Promise<void> {
    const { first } = this.#cluster;
    const nodeId = await nodeIdOf(first);
    await skep(first, "node", "update", "--availability", "drain", nodeId);
    await this.#settled(3, nodeId);
    await skep(first, "node", "update", "--availability", "active", nodeId);
  }

  /** Kills the daemon and starts it again. */
  async restart(daemon: TestDaemon): Promise<void> {
    await daemon.stop("SIGKILL");
    await daemon.start();
    await this.#settled(3);
  }

  async scale(replicas: number): Promise<void> {
    await skep(this.#cluster.first, "service", "scale", "-d", `shop_web=${replicas}`);
    await this.#settled(replicas);
  }

  async follower(): Promise<TestDaemon> {
    const leader = await this.#cluster.leader();
    return must(
      this.#cluster.managers.findLast((daemon) => daemon !== leader),
      "a follower",
    );
  }

  /**
   * Sends 500 requests a second, by the given ways in turn, while `work` runs and for at least `seconds`. `entry` is
   * the node whose published port is asked.
   */
  async underLoad(
    {
      seconds,
      by = ways,
      entry = this.worker,
    }: { seconds: number; by?: readonly Way[]; entry?: TestDaemon },
    work: () => Promise<void>,
  ): Promise<LoadResult> {
    const { first } = this.#cluster;
    const { Id } = await getJson<{ Id: string }>(first, "/networks/shop_default");
    const { VirtualIPs = [] } = (await serviceOf(first, "shop_web")).Endpoint;
    const hosts: Record<Way, string | undefined> = {
      "short name": "web",
      "tasks. name": "tasks.web",
      VIP: VirtualIPs.find(({ NetworkID }) => NetworkID === Id)?.Addr?.split("/")[0],
      "published port": `${entry.host.ip}:8080`,
    };
    const [client] = await this.#cluster.containersOf("shop_client", [this.worker]);
    const urls = by.map((way) => `http://${must(hosts[way], way)}/`).join(" ");
    const load = startRequestLoad(`/proc/${must(client, "the client").pid}/ns/net`, urls, 500);
    try {
      await Promise.all([pause(seconds * 1000), pause(1_000).then(work)]);
    } catch (error) {
      await load.stop();
      throw error;
    }
    return await load.stop();
  }

  async #settled(replicas: number, awayFrom = ""): Promise<void> {
    const isSettled = async () => {
      const tasks = await tasksOf(this.#cluster.first, "shop_web").catch(() => []);
      const running = tasks.filter(({ Status }) => Status.State === "running");
      return (
        running.length === replicas &&
        running.every(
          ({ Spec, DesiredState, NodeID }) =>
            DesiredState === "running" &&
            NodeID !== awayFrom &&
            Spec.ContainerSpec?.Env?.includes(`VERSION=${this.#version}`),
        )
      );
    };
    await until(`${replicas} web servers of version ${this.#version}`, waitMs, isSettled, 200);
  }
}

function stackFile(version: number): object {
  const libraries = ["/usr", "/lib", "/lib64"].filter((path) => existsSync(path));
  const web = {
    image: "skep-load:1",
    environment: { VERSION: String(version), NODE: "{{.Node.ID}}" },
    volumes: [`${process.execPath}:/node:ro`, ...libraries.map((path) => `${path}:${path}:ro`)],
    ports: ["8080:80", { published: 8081, target: 80, source: "keep" }],
    stop_drain_period: "30s",
    deploy: {
      replicas: 3,
      placement: { constraints: ["node.role==manager"] },
      update_config: { monitor: "500ms" },
    },
  };
  const client = {
    image: "skep-load:1",
    command: ["sleep", "3600"],
    healthcheck: { disable: true },
    deploy: { placement: { constraints: ["node.role==worker"] } },
  };
  return { services: { web, client } };
}
