import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { fittedKey, scopedName } from "../../../src/project/names.ts";
import { composePackages } from "../../support/builds/buildx-docker.ts";
import { docker, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { condaProgram } from "../../support/programs/conda-program.ts";
import {
  type OracleProject,
  oracleCommand,
  oracleProjects,
} from "../../support/projects/compose-projects.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const images = [
  { cmd: oracleCommand, env: ["PATH=/bin", "LISTEN=80"] },
  { tag: "with-entrypoint:latest", entrypoint: ["env", "ENTERED=yes"] },
];

describe("skep deploy on two nodes, compared with docker compose up on a Docker Engine", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let network: TestNetwork;
  let engine: TestDaemon;
  let program = "";

  before(async function () {
    program = (await condaProgram(composePackages[5], "docker-compose")) ?? "";
    if (program === "" || spawnSync("dockerd", ["--version"]).status !== 0) {
      console.log("skipped: this needs dockerd, and micromamba to install Compose");
      this.skip();
    }
    network = await createHosts(1);
    engine = new TestDaemon(must(network.hosts[0], "a host"), "dockerd");
    await engine.start();
    for (const image of images) {
      const archive = join(engine.host.stateDir, "image.tar");
      writeFileSync(archive, await buildTestImage(image));
      await docker(engine, "load", "-i", archive);
    }
    cluster = await TestCluster.create({ managers: 1, workers: 1, images });
  });
  after(async () => {
    await cluster?.destroy();
    await network?.destroy();
  });

  async function compose({ name, flags = [] }: OracleProject, ...args: string[]): Promise<string> {
    const { stateDir } = engine.host;
    const env = {
      PATH: process.env["PATH"],
      HOME: stateDir,
      DOCKER_HOST: `unix://${engine.socket}`,
    };
    const options = { cwd: join(stateDir, name), env, timeoutMs: 240_000 };
    return (await runCommand(program, [...flags, ...args], options)).stdout;
  }

  for (const project of oracleProjects) {
    it(`starts the project "${project.name}" without a warning, and then finds no changes`, async () => {
      const ours = new DeployProject(cluster.first, project.name, project.files);
      for (const path of Object.keys(project.files).filter((name) => name.endsWith(".sh"))) {
        chmodSync(join(ours.folder, path), 0o750);
      }
      cpSync(ours.folder, join(engine.host.stateDir, project.name), { recursive: true });
      const deploy = ["deploy", "--resolve-image", "never", ...(project.flags ?? [])].join(" ");
      const [output] = await Promise.all([
        ours.skep(deploy),
        compose(project, "up", "--detach", "--pull", "never"),
      ]);
      assert.doesNotMatch(output, /warning/i);
      assert.match(await ours.skep(deploy), /No changes/);
      rmSync(ours.folder, { recursive: true });
    });
  }

  function ask(project: OracleProject, key: string, script: string, ours: RegExp, theirs = ours) {
    const command = ["sh", "-c", `${script}; true`];
    const service = scopedName(project.name, fittedKey(project.name, key));
    return Promise.all([
      settled(ours, () => skep(cluster.first, "service", "exec", service, ...command)),
      settled(theirs, () => compose(project, "exec", "-T", key, ...command)),
    ]);
  }

  for (const project of oracleProjects) {
    for (const [key, [script, expected]] of Object.entries(project.probes)) {
      it(`agrees on ${project.title}: ${key}`, async () => {
        const [ours, theirs] = await ask(project, key, script, expected);
        assert.equal(ours, theirs);
        assert.match(theirs, expected);
      });
    }
    for (const [key, [script, ...expected]] of Object.entries(project.differences ?? {})) {
      it(`follows the specification where Compose does not: ${key}`, async () => {
        const [ours, theirs] = await ask(project, key, script, ...expected);
        assert.match(ours, expected[0]);
        assert.match(theirs, expected[1]);
      });
    }
  }
});

// A program may still be starting. If the output never matches, the assertions show the last one.
async function settled(expected: RegExp, probe: () => Promise<string>): Promise<string> {
  let output = "";
  const matches = async () => {
    output = await probe().catch(String);
    return expected.test(output);
  };
  await until("the expected output", 30_000, matches, 1_000).catch(() => {});
  return output;
}
