import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { composePackages } from "../builds/buildx-docker.ts";
import { docker, TestCluster, type TestClusterOptions } from "../cluster/test-cluster.ts";
import { TestDaemon } from "../cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../cluster/test-hosts.ts";
import { buildTestImage } from "../images/test-image.ts";
import { condaProgram } from "../programs/conda-program.ts";
import { until } from "../until.ts";
import type { OracleProject } from "./compose-projects.ts";

/** A cluster, and a Docker Engine with real Compose and the same images on a host of its own. */
export class ComposeOracle {
  #cluster: TestCluster | undefined;
  #network: TestNetwork | undefined;
  #engine: TestDaemon | undefined;
  #program = "";

  get cluster(): TestCluster {
    return must(this.#cluster, "the cluster");
  }

  get engine(): TestDaemon {
    return must(this.#engine, "the engine");
  }

  /** Resolves with false if this machine lacks the programs. */
  async start(options: TestClusterOptions): Promise<boolean> {
    this.#program = (await condaProgram(composePackages[5], "docker-compose")) ?? "";
    if (this.#program === "" || spawnSync("dockerd", ["--version"]).status !== 0) {
      process.stdout.write("skipped: this needs dockerd, and micromamba to install Compose\n");
      return false;
    }
    this.#network = await createHosts(1);
    this.#engine = new TestDaemon(must(this.#network.hosts[0], "a host"), "dockerd");
    await this.engine.start();
    for (const image of options.images ?? []) {
      const archive = join(this.engine.host.stateDir, "image.tar");
      writeFileSync(archive, await buildTestImage(image));
      await docker(this.engine, "load", "-i", archive);
    }
    this.#cluster = await TestCluster.create(options);
    return true;
  }

  async destroy(): Promise<void> {
    await this.#cluster?.destroy();
    await this.#network?.destroy();
  }

  /** Runs Compose in the project's folder on the engine's host. */
  async compose(
    { name, flags = [] }: Pick<OracleProject, "name" | "flags">,
    ...args: string[]
  ): Promise<string> {
    const { host, socket } = this.engine;
    const env = { PATH: process.env["PATH"], HOME: host.stateDir, DOCKER_HOST: `unix://${socket}` };
    const options = { cwd: join(host.stateDir, name), env, timeoutMs: 240_000 };
    return (await runCommand(this.#program, [...flags, ...args], options)).stdout;
  }
}

/** The output of a program that may still be starting. If it never matches, this is the last one. */
export async function settled(
  expected: RegExp,
  probe: () => Promise<string>,
  timeoutMs = 30_000,
): Promise<string> {
  let output = "";
  const matches = async () => {
    output = await probe().catch(String);
    return expected.test(output);
  };
  await until("the expected output", timeoutMs, matches, 1_000).catch(() => {});
  return output;
}
