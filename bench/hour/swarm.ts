import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { docker, tasksOf } from "../../test/support/cluster/test-cluster.ts";
import { type DaemonKind, TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { resolverProcesses } from "../../test/support/networks/resolver-processes.ts";
import { until } from "../../test/support/until.ts";
import { makeCluster } from "../client-script.ts";
import { processesOf, proportionalMegabytes, residentMegabytes } from "../memory.ts";

export const image = "app:latest";
const service = "bench_app";
const replicas = 3;
const historyLimit = 2;
const snapshotFolders = { skepd: "snapshots", dockerd: "snap-v3-encrypted" };

/** In MB, as the mean over the hosts. */
export interface Memory {
  /** `VmRSS` of all processes outside containers. */
  readonly all: number;
  /** As in `client-script.ts`: the same, with the PSS of Skep's DNS resolver, which shares Node's code with skepd. */
  readonly withResolverPss: number;
  /** `VmRSS` of the processes that an idle host already had. */
  readonly daemons: number;
  /** The part of `all` that is not mapped from files. */
  readonly anonymous: number;
}

/** A swarm of managers of either product, which Docker's CLI deploys to. */
export class DeployedSwarm {
  readonly kind: DaemonKind;
  readonly #daemons: readonly TestDaemon[];
  readonly #first: TestDaemon;
  readonly #seenTasks = new Set<string>();
  #idleProcesses: readonly number[] = [];
  #firstSnapshots: readonly string[] = [];
  #loadedImages = 0;

  constructor(kind: DaemonKind, hosts: readonly TestHost[]) {
    this.kind = kind;
    const args = kind === "skepd" ? ["--gc-age=30s"] : [];
    this.#daemons = hosts.map((host) => new TestDaemon(host, kind, args));
    this.#first = must(this.#daemons[0], "a manager");
  }

  async form(archive: string): Promise<void> {
    for (const daemon of this.#daemons) await daemon.start();
    await makeCluster(this.#first, this.#daemons.slice(1));
    await this.#load(archive);
  }

  /** Ends the idle phase. */
  async prepareDeploys(snapshotEntries: number): Promise<void> {
    this.#idleProcesses = this.#daemons.flatMap(({ host }) => processesOf(host.name));
    const limits = [
      `--snapshot-interval=${snapshotEntries}`,
      `--task-history-limit=${historyLimit}`,
    ];
    await docker(this.#first, "swarm", "update", ...limits);
    this.#firstSnapshots = this.#daemons.flatMap((daemon) => this.#snapshots(daemon));
  }

  /** Loads a new image on each host, deploys it, and waits until all replicas run it. */
  async deploy(archive: string, version: number): Promise<void> {
    await this.#load(archive);
    const file = join(this.#first.host.stateDir, "stack.yml");
    const command = ["sleep", `${1_000_000 + version}`];
    const deploy = { replicas, update_config: { parallelism: 1, monitor: "1s" } };
    const app = { image, command, stop_grace_period: "1s", deploy };
    writeFileSync(file, JSON.stringify({ version: "3.8", services: { app } }));
    await docker(
      this.#first,
      "stack",
      "deploy",
      "-d",
      "--resolve-image=never",
      "-c",
      file,
      "bench",
    );
    const isDeployed = async () => {
      const tasks = await tasksOf(this.#first, service);
      for (const { ID } of tasks) this.#seenTasks.add(ID);
      const running = tasks.filter(({ Status }) => Status.State === "running");
      const current = running.filter((task) => JSON.stringify(task).includes(`"${command[1]}"`));
      return running.length === replicas && current.length === replicas;
    };
    await until(`version ${version} on ${this.kind}`, 180_000, isDeployed, 2_000);
    // Docker collects no images by itself.
    if (this.kind === "dockerd")
      for (const daemon of this.#daemons) await daemon.api("POST", "/images/prune");
  }

  memory(): Memory {
    const pids = this.#daemons.flatMap(({ host }) => processesOf(host.name));
    const resolvers = this.#daemons.flatMap((daemon) => resolverProcesses(daemon).all);
    const others = pids.filter((pid) => !resolvers.includes(pid));
    const hosts = this.#daemons.length;
    return {
      all: residentMegabytes(pids) / hosts,
      withResolverPss: (residentMegabytes(others) + proportionalMegabytes(resolvers)) / hosts,
      daemons: residentMegabytes(this.#idleProcesses) / hosts,
      anonymous: proportionalMegabytes(pids, "Pss_Anon") / hosts,
    };
  }

  /** Whether the run has passed each kind of housekeeping, on every host. */
  async housekeeping(): Promise<{ text: string; isDone: boolean }[]> {
    const withSnapshot = this.#daemons.filter((daemon) =>
      this.#snapshots(daemon).some((path) => !this.#firstSnapshots.includes(path)),
    ).length;
    const tasks = (await tasksOf(this.#first, service)).length;
    const lists = await Promise.all(this.#daemons.map((one) => docker(one, "images", "-aq")));
    const images = Math.max(...lists.map((list) => new Set(list.trim().split("\n")).size));
    const [hosts, created, loaded] = [
      this.#daemons.length,
      this.#seenTasks.size,
      this.#loadedImages,
    ];
    return [
      {
        text: `${withSnapshot} of ${hosts} managers have a new Raft snapshot`,
        isDone: withSnapshot === hosts,
      },
      { text: `${tasks} of ${created} tasks are left`, isDone: tasks < created },
      { text: `at most ${images} of ${loaded} images are left on a host`, isDone: images < loaded },
    ];
  }

  async #load(archive: string): Promise<void> {
    for (const daemon of this.#daemons) await docker(daemon, "load", "-q", "-i", archive);
    this.#loadedImages += 1;
  }

  #snapshots({ host }: TestDaemon): string[] {
    const folder = join(host.stateDir, "d/swarm/raft", snapshotFolders[this.kind]);
    return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
  }
}
