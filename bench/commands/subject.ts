import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { ServiceJson } from "../../src/api/wire/service.ts";
import type { TaskJson } from "../../src/api/wire/task.ts";
import { runCommand } from "../../src/base/command.ts";
import { getJson } from "../../test/support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { until } from "../../test/support/until.ts";
import { makeCluster } from "../client-script.ts";
import { countCpuOf, startCpuTimer, totalMs } from "../scale/cpu-time.ts";
import { type Amounts, writeInputs } from "./inputs.ts";
import type { Usage } from "./usage.ts";

/** A daemon is at rest if it uses less than this share of a core. After the limit, the next work begins anyway. */
const rest = { share: 0.08, windowMs: 250, waitMaxMs: 15_000 };

/** A swarm of one manager that has the generated inputs, and the shell in which its commands run. */
export class Subject {
  readonly daemon: TestDaemon;
  readonly #amounts: Amounts;
  readonly #folder: string;
  readonly #env: NodeJS.ProcessEnv;
  #run = 0;

  constructor(daemon: TestDaemon, amounts: Amounts, dockerEnv: NodeJS.ProcessEnv) {
    this.daemon = daemon;
    this.#amounts = amounts;
    this.#folder = join(daemon.host.stateDir, "inputs");
    this.#env = {
      ...dockerEnv,
      PATH: `${dirname(binaries.skep)}:${dockerEnv["PATH"]}`,
      CLI: daemon.kind === "skepd" ? "skep" : "docker",
      REPLICAS: String(amounts.replicas),
    };
  }

  async setUp(): Promise<void> {
    const { daemon } = this;
    countCpuOf(daemon);
    await daemon.start();
    await makeCluster(daemon, []);
    writeInputs(this.#folder, this.#amounts);
    await daemon.api("POST", "/images/load", await buildTestImage());
    for (let number = 1; number < this.#amounts.images; number += 1) {
      const options = { tag: `other${number}:1`, upper: [{ name: `file${number}`, content: "" }] };
      await daemon.api("POST", "/images/load", await buildTestImage(options));
    }
    const log = `--mount type=bind,src=${this.#folder}/log,dst=/log skep-test sh -c 'cat /log/lines; exec sleep 100000'`;
    await this.shell(`
      tar -C .. -c large | docker import - bulky
      docker service create -d --no-resolve-image --name logger ${log}
      if [ $CLI = skep ]; then skep deploy -d --resolve-image never
      else docker stack deploy -d --resolve-image never -c compose.yaml shop; fi`);
    for (const [variable, service] of Object.entries({ TASK: "shop_s0", LOGGER: "logger" }))
      this.#env[variable] = await this.#containerOf(service);
    await this.comeToRest();
  }

  /** Gives `$RUN` a new value. */
  nextRun(): void {
    this.#run += 1;
    this.#env["RUN"] = String(this.#run);
  }

  /** Runs a command, whose output is discarded. Rejects if it fails. */
  async shell(line: string): Promise<Usage> {
    const file = join(this.#folder, "usage");
    await runCommand(
      "time",
      ["-o", file, "-f", "%U %S %M", "sh", "-ec", `{ ${line}\n} >/dev/null`],
      {
        cwd: join(this.#folder, "shop"),
        env: this.#env,
        timeoutMs: 600_000,
      },
    ).catch((error: Error) => {
      throw new Error(`${this.daemon.kind}: ${line}: ${error.message}`);
    });
    const [user = 0, system = 0, kib = 0] = readFileSync(file, "utf8").split(" ").map(Number);
    return { cpuMs: (user + system) * 1000, peakMb: (kib * 1024) / 1e6 };
  }

  /** Waits until the service `temp` runs this multiple of its first replicas, and no container is left of others. */
  async untilReplicas(factor: number): Promise<void> {
    const count = factor * this.#amounts.replicas;
    const filters = (filter: object) => `filters=${encodeURIComponent(JSON.stringify(filter))}`;
    const areRunning = async () => {
      const label = ["com.docker.swarm.service.name=temp"];
      const containers = await getJson<[]>(this.daemon, `/containers/json?${filters({ label })}`);
      if (containers.length !== count || count === 0) return containers.length === count;
      const { Spec } = await getJson<ServiceJson>(this.daemon, "/services/temp");
      const wanted = String(Spec.TaskTemplate.ContainerSpec?.Env);
      const tasks = await getJson<TaskJson[]>(
        this.daemon,
        `/tasks?${filters({ service: ["temp"] })}`,
      );
      const current = tasks.filter(
        (task) =>
          task.Status.State === "running" && String(task.Spec.ContainerSpec?.Env) === wanted,
      );
      return current.length === count;
    };
    await until(`${count} replicas`, 300_000, areRunning, 50);
  }

  async comeToRest(): Promise<void> {
    for (let waitedMs = 0; waitedMs < rest.waitMaxMs; waitedMs += rest.windowMs) {
      const used = startCpuTimer([this.daemon]);
      await setTimeout(rest.windowMs);
      if (totalMs(used([this.daemon])) < rest.share * rest.windowMs) return;
    }
  }

  #containerOf(service: string): Promise<string> {
    const path = `/tasks?filters=${encodeURIComponent(JSON.stringify({ service: [service] }))}`;
    return until(`a task of ${service}`, 300_000, async () => {
      const tasks = await getJson<TaskJson[]>(this.daemon, path).catch(() => []);
      return tasks.find(({ Status }) => Status.State === "running")?.Status.ContainerStatus
        ?.ContainerID;
    });
  }
}
