import { existsSync, readdirSync, readFileSync } from "node:fs";
import { encryptedLabel } from "../../../src/api/syntax/network-settings.ts";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import type { ProblemJson, ProblemsJson } from "../../../src/api/wire/problem.ts";
import type { SwarmJson } from "../../../src/api/wire/swarm.ts";
import { must } from "../../../src/base/assert.ts";
import { addressOf } from "../../../src/base/ip.ts";
import { getJson, nodeIdOf, nodesOf, serviceOf, tasksOf } from "../cluster/test-cluster.ts";
import { type DaemonKind, TestDaemon } from "../cluster/test-daemon.ts";
import { readText, type TestHost, type TestNetwork } from "../cluster/test-hosts.ts";
import { buildTestImage } from "../images/test-image.ts";
import { until } from "../until.ts";
import { Clients, type Request } from "./clients.ts";

/** Nodes are numbered from 1 like their hosts, and the managers come first. */
export interface Layout {
  readonly kind: DaemonKind;
  /** The build of Skep, if not today's. */
  readonly build?: string | undefined;
  readonly managers: number;
  readonly isEncrypted?: boolean;
  /** The nodes on which a replica of `web` begins. */
  readonly webOn: readonly number[];
  /** The node on which `db` and `job` begin. */
  readonly dataOn: number;
}

/** A task as the kernel has it, whatever the daemons believe. */
export interface TaskProcess {
  readonly service: string;
  readonly taskId: string;
  readonly node: number;
  readonly pid: number;
}

const waitMs = 240_000;
const image = "serving:1";
const program = "/serving.mjs";
const hostPort = 8081;
const meshPort = 8080;

/**
 * A cluster of Skep or of Docker Swarm with four services: `web` has several replicas, `db` has a volume, `job` never
 * ends, and the global `edge` passes requests from a host port on to the others. No service has a constraint. The last
 * host of the network is that of the clients.
 */
export class ServingCluster {
  readonly layout: Layout;
  readonly daemons: readonly TestDaemon[];
  readonly #clientHost: TestHost;
  #nodeIds: readonly string[] = [];

  constructor({ hosts }: TestNetwork, layout: Layout) {
    this.layout = layout;
    this.daemons = hosts.slice(0, -1).map((host) => new TestDaemon(host, layout.kind));
    for (const daemon of this.daemons) daemon.build = layout.build ?? daemon.build;
    this.#clientHost = must(hosts.at(-1), "the clients' host");
  }

  get nodes(): number[] {
    return this.daemons.map((_daemon, index) => index + 1);
  }

  daemon(node: number): TestDaemon {
    return must(this.daemons[node - 1], `node ${node}`);
  }

  idOf(node: number): string {
    return must(this.#nodeIds[node - 1], `the id of node ${node}`);
  }

  /** Starts the daemons, joins them, and waits until all tasks run. */
  async start(): Promise<void> {
    const source = readFileSync(new URL("./task-main.js", import.meta.url), "utf8");
    const archive = await buildTestImage({ tag: image, files: { [program.slice(1)]: source } });
    for (const daemon of this.daemons) {
      await daemon.start();
      await post(daemon, "/images/load", archive);
    }
    await this.#join();
    await post(this.daemon(1), "/networks/create", { Name: "app", Driver: "overlay" });
    await this.#createOn([this.layout.dataOn], ["db", "job"]);
    await this.#createOn(this.layout.webOn, ["web"]);
    await this.#createOn(this.nodes, ["edge"]);
  }

  /** Starts requests by each way through each node, and waits until all are answered. */
  async startClients(timeoutMs: number): Promise<Clients> {
    const isSkep = this.layout.kind === "skepd";
    const requests: Request[] = [];
    for (const entry of this.nodes) {
      const host = `http://${this.daemon(entry).host.ip}`;
      const edge = `${host}:${hostPort}`;
      requests.push({ entry, way: "host port", service: "edge", url: edge });
      for (const service of ["web", "db"]) {
        requests.push({ entry, way: "name", service, url: `${edge}/via/tasks.${service}` });
        if (!isSkep) continue;
        const url = `${edge}/via/${await this.#vipOf(service)}`;
        requests.push({ entry, way: "VIP", service, url });
      }
      if (!isSkep) continue;
      requests.push({ entry, way: "mesh", service: "web", url: `${host}:${meshPort}` });
      requests.push({ entry, way: "route", service: "web", url: host });
      requests.push({
        entry,
        way: "web",
        service: "db",
        url: `${host}/via/${await this.#vipOf("db")}`,
      });
    }
    const clients = new Clients(this.#clientHost, { requests, timeoutMs });
    await clients.untilServed(waitMs);
    return clients;
  }

  /** The tasks that really run on this cluster's hosts. */
  processes(): TaskProcess[] {
    return readdirSync("/proc").flatMap((pid) => {
      const [, file, service = ""] = readText(`/proc/${pid}/cmdline`).split("\0");
      if (file !== program) return [];
      const cgroups = readText(`/proc/${pid}/cgroup`);
      const node = this.nodes.find((candidate) =>
        cgroups.includes(`${this.daemon(candidate).host.cgroup}/`),
      );
      if (node === undefined) return [];
      const [, taskId] = /\bTASK=(\w+)/.exec(readText(`/proc/${pid}/environ`)) ?? [];
      return taskId === undefined ? [] : [{ service, taskId, node, pid: Number(pid) }];
    });
  }

  /** What `skep status` lists on the first manager. */
  async problems(): Promise<readonly ProblemJson[]> {
    return (await getJson<ProblemsJson>(this.daemon(1), "/swarm/problems")).Problems;
  }

  async #join(): Promise<void> {
    const first = this.daemon(1);
    const addresses = ({ host }: TestDaemon) => ({
      ListenAddr: "0.0.0.0:2377",
      AdvertiseAddr: host.ip,
    });
    const Labels = { [encryptedLabel]: String(this.layout.isEncrypted ?? false) };
    await post(first, "/swarm/init", { ...addresses(first), Spec: { Labels } });
    const { Manager, Worker } = (await getJson<SwarmJson>(first, "/swarm")).JoinTokens;
    for (const node of this.nodes.slice(1)) {
      await post(this.daemon(node), "/swarm/join", {
        ...addresses(this.daemon(node)),
        RemoteAddrs: [`${first.host.ip}:2377`],
        JoinToken: node <= this.layout.managers ? Manager : Worker,
      });
    }
    const areReady = async () => {
      const nodes = await nodesOf(first).catch(() => []);
      return nodes.filter(({ Status }) => Status.State === "ready").length === this.daemons.length;
    };
    await until("ready nodes", waitMs, areReady, 500);
    this.#nodeIds = await Promise.all(this.daemons.map(nodeIdOf));
  }

  /** Places one task of each service on each of these nodes, by pausing the others. */
  async #createOn(nodes: readonly number[], services: readonly string[]): Promise<void> {
    const first = this.daemon(1);
    for (const node of this.nodes) {
      const path = `/nodes/${this.idOf(node)}`;
      const Availability = nodes.includes(node) ? "active" : "pause";
      await until(`the update of node ${node}`, waitMs, async () => {
        const { Spec, Version } = await getJson<NodeJson>(first, path);
        const update = `${path}/update?version=${Version.Index}`;
        return (await first.api("POST", update, { ...Spec, Availability })).status === 200;
      });
    }
    for (const name of services) await post(first, "/services/create", specOf(name, this.layout));
    for (const name of services) {
      const runs = async () => {
        const tasks = await tasksOf(first, name).catch(() => []);
        return tasks.filter(({ Status }) => Status.State === "running").length === nodes.length;
      };
      await until(`the tasks of ${name}`, waitMs, runs, 500);
    }
  }

  async #vipOf(service: string): Promise<string> {
    const { Id } = await getJson<{ Id: string }>(this.daemon(1), "/networks/app");
    const { VirtualIPs } = (await serviceOf(this.daemon(1), service)).Endpoint;
    return addressOf(must(VirtualIPs?.find(({ NetworkID }) => NetworkID === Id)?.Addr, "the VIP"));
  }
}

// Swarm's virtual IPs and mesh need IPVS, which not every kernel has.
function specOf(name: string, { kind, webOn }: Layout): object {
  const isSkep = kind === "skepd";
  const bind = (Source: string, Target = Source) => ({
    Type: "bind",
    Source,
    Target,
    ReadOnly: true,
  });
  const libraries = ["/usr", "/lib", "/lib64"].filter((path) => existsSync(path));
  const Mounts = [
    bind(process.execPath, "/node"),
    ...libraries.map((path) => bind(path)),
    ...(name === "db" ? [{ Type: "volume", Source: "rows", Target: "/data" }] : []),
  ];
  const isPublic = isSkep && name === "web";
  const Ports = [
    ...(name === "edge" ? [{ TargetPort: 80, PublishedPort: hostPort, PublishMode: "host" }] : []),
    ...(isPublic ? [{ TargetPort: 80, PublishedPort: meshPort }] : []),
  ];
  const modes: Record<string, object> = {
    web: { Replicated: { Replicas: webOn.length } },
    db: { Replicated: { Replicas: 1 } },
    job: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } },
    edge: { Global: {} },
  };
  const Command = ["/node", program, name];
  return {
    Name: name,
    Labels: isPublic ? { "skep.routes": "web.test:80,http=serve" } : {},
    Mode: modes[name],
    TaskTemplate: {
      ContainerSpec: { Image: image, Command, Env: ["TASK={{.Task.ID}}"], Mounts },
      RestartPolicy: { Condition: name === "job" ? "on-failure" : "any", Delay: 1e9 },
      Networks: name === "job" ? [] : [{ Target: "app" }],
    },
    EndpointSpec: { Mode: isSkep ? "vip" : "dnsrr", Ports },
  };
}

async function post(daemon: TestDaemon, path: string, body: unknown): Promise<void> {
  const answer = await daemon.api("POST", path, body, waitMs);
  if (answer.status >= 300) throw new Error(`POST ${path}: ${JSON.stringify(answer.body)}`);
}
