import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TaskJson } from "../../../../src/api/wire/task.ts";
import { must } from "../../../../src/base/assert.ts";
import {
  describeTasks,
  skep,
  TestCluster,
  tasksOf,
} from "../../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../../support/cluster/test-daemon.ts";
import { ContainerClient } from "../../../support/networks/container-client.ts";
import { until } from "../../../support/until.ts";

/** A script for a container, and what it must print. */
export type Probe = readonly [script: string, want: string | RegExp];

export const waitMs = 40_000;

/** A service that costs little, in a stack that declares `hostNetwork`. */
export const sleeper = {
  image: "skep-test",
  command: ["sleep", "600"],
  stop_signal: "SIGKILL",
  networks: ["host"],
};
export const hostNetwork = { host: { external: true } };

/** The manager on which all checks of fields run, and two hosts that may join it. */
export class EffectsHost {
  #cluster: TestCluster | undefined;

  async open(): Promise<void> {
    this.#cluster = await TestCluster.create({
      managers: 1,
      spares: 2,
      images: [
        { files: { "data/base": "base\n" } },
        { tag: "sick:1", healthcheck: { Test: ["CMD", "false"] } },
      ],
      daemonArgs: ["--node-generic-resource=disk=3", "--node-generic-resource=card=left"],
    });
  }

  async close(): Promise<void> {
    await this.#cluster?.destroy();
  }

  get cluster(): TestCluster {
    return must(this.#cluster, "the cluster");
  }

  get daemon(): TestDaemon {
    return this.cluster.first;
  }

  get client(): ContainerClient {
    return new ContainerClient(this.daemon);
  }

  /** A path in the host's folder. */
  path(...parts: string[]): string {
    return join(this.daemon.host.stateDir, "files", ...parts);
  }

  /** Makes a folder there with these files, and returns its path. */
  folder(name: string, files: Readonly<Record<string, string>> = {}): string {
    mkdirSync(this.path(name), { recursive: true });
    for (const [file, text] of Object.entries(files)) writeFileSync(this.path(name, file), text);
    return this.path(name);
  }

  /** Writes the compose file of a stack, and returns the arguments that deploy it. */
  stackArgs(stack: string, compose: object): string[] {
    this.folder(stack, { "stack.yml": JSON.stringify(compose) });
    return ["stack", "deploy", "--resolve-image=never", "-c", this.path(stack, "stack.yml"), stack];
  }

  async deploy(stack: string, compose: object): Promise<void> {
    await skep(this.daemon, ...this.stackArgs(stack, compose), "--detach");
  }

  async removeServices(...names: string[]): Promise<void> {
    for (const name of names) await this.daemon.api("DELETE", `/services/${name}`);
  }

  /** The id of a service's running container. */
  async containerOf(service: string): Promise<string> {
    const found = async () => (await this.cluster.containersOf(service))[0]?.id;
    return await until(`a container of ${service}`, waitMs, found).catch(async (error) => {
      throw new Error(`${error}; tasks: ${describeTasks(await tasksOf(this.daemon, service))}`);
    });
  }

  /** Waits until the tasks of a service, oldest first, fulfil a condition. */
  async untilTasks(service: string, isSo: (tasks: TaskJson[]) => boolean): Promise<TaskJson[]> {
    let tasks: TaskJson[] = [];
    const check = async () => {
      tasks = await tasksOf(this.daemon, service);
      return isSo(tasks.sort((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt)));
    };
    await until(`the tasks of ${service}`, waitMs, check).catch((error) => {
      throw new Error(`${error}; tasks: ${describeTasks(tasks)}`);
    });
    return tasks;
  }

  /** Runs all probes as root in one shell of the container. */
  async assertProbes(container: string, probes: readonly Probe[]): Promise<void> {
    const script = probes.map(([one]) => `(${one})`).join("; echo @@; ");
    const outputs = (await this.client.sh(container, script, { User: "root" })).split("@@");
    const wrong = probes.flatMap(([one, want], index) => {
      const got = outputs[index]?.trim() ?? "no output";
      return (typeof want === "string" ? got === want : want.test(got)) ? [] : `${one}: ${got}`;
    });
    assert.deepEqual(wrong, []);
  }
}

export function countIn(tasks: readonly TaskJson[], state: string): number {
  return tasks.filter(({ Status }) => Status.State === state).length;
}
