import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { postBuild } from "../../support/builds/build-client.ts";
import { getJson, httpGet, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { registryArgs } from "../../support/images/image-hosts.ts";
import { buildTestImage, type TestImageOptions } from "../../support/images/test-image.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const compose = `
services:
  app: { build: { context: ., secrets: [token] }, deploy: { replicas: 0 } }
secrets:
  token: { file: token }
`;
const withSecret = `FROM skep-test
RUN echo = plain
COPY db/*.sql /db/
RUN --mount=type=secret,id=token --mount=type=cache,target=/c cat /run/secrets/token >> /c/all; echo = $(cat /c/all)`;

// The cluster begins with 0.4.0, and each case continues with what the previous one has left.
describe("what builds share", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let one: TestDaemon;
  let two: TestDaemon;
  let staging: DeployProject;
  let registry: ChildProcess;
  let base: string;

  const project = (daemon: TestDaemon, stack: string, Dockerfile: string) =>
    new DeployProject(daemon, stack, {
      "compose.yaml": compose,
      Dockerfile,
      token: `${stack}\n`,
      "db/a.sql": "1",
      README: "1",
    });
  /** What the steps of a command have printed. */
  const printed = async (site: DeployProject, line = "deploy") =>
    (await site.skep(line)).match(/(?<=(^|\| )= ).*/gm) ?? [];

  async function push(version: string, options: TestImageOptions = {}): Promise<void> {
    const path = join(one.host.stateDir, "base.tar");
    writeFileSync(path, await buildTestImage({ env: ["PATH=/bin", `V=${version}`], ...options }));
    const copy = "env NO_PROXY=* skopeo --insecure-policy copy --dest-tls-verify=false".split(" ");
    await one.host.exec([...copy, `docker-archive:${path}`, `docker://${base}`]);
  }

  before(async () => {
    cluster = await TestCluster.create({
      managers: 2,
      images: [{}],
      daemonArgs: registryArgs,
      build: await releasedBuild("0.4.0"),
    });
    [one, two] = [cluster.first, must(cluster.managers[1], "a manager")];
    const [addr, config] = [`${one.host.ip}:5000`, join(one.host.stateDir, "registry.yml")];
    const storage = { filesystem: { rootdirectory: join(one.host.stateDir, "registry") } };
    writeFileSync(config, JSON.stringify({ version: "0.1", storage, http: { addr } }));
    registry = one.host.spawn("docker-registry", ["serve", config], { stdio: "ignore" });
    base = `${addr}/base:1`;
    staging = project(one, "staging", withSecret);
    assert.deepEqual(await printed(staging), ["plain", "staging"]);
    await upgradeStopped(cluster);
    await until("the registry", 60_000, () =>
      httpGet(one.host, `http://${addr}/v2/`).catch(() => ""),
    );
  });
  after(async () => await cluster?.destroy());

  it("builds nothing after the upgrade, nor for a file that no step reads", async () => {
    assert.match(await staging.skep("deploy"), /^No changes: release 1 /);
    staging.write({ README: "2", "db/notes.txt": "" });
    assert.match(await staging.skep("deploy"), /^No changes: release 1 /);
  });

  it("gives another stack the plain steps, but nothing of a secret or a cache mount", async () => {
    assert.deepEqual(await printed(project(one, "production", withSecret)), ["production"]);
    staging.write({ token: "again\n", "db/a.sql": "2" });
    assert.deepEqual(await printed(staging), ["again"]);
  });

  it("tells other builds apart by their secrets, and begins with empty cache mounts for --no-cache", async () => {
    const build = (token: string, flag = "") => {
      staging.write({ token });
      return printed(staging, `build ${flag}--secret id=token,src=token .`);
    };
    assert.deepEqual(await build("a"), ["a"]);
    assert.deepEqual(await build("b", "--no-cache "), ["plain", "b"]);
    assert.deepEqual(await build("c"), ["bc"]);
  });

  it("takes a base of another platform only for the build that names it", async () => {
    const architectureOf = async (query = {}) => {
      const { id, error } = await postBuild(one, [`FROM ${base}`], { query });
      assert.equal(error, "");
      return (await getJson<{ Architecture: string }>(one, `/images/${id}/json`)).Architecture;
    };
    await push("0", { architecture: "s390x" });
    assert.equal(await architectureOf({ platform: "s390x" }), "s390x");
    assert.equal((await one.api("GET", `/images/${base}/json`)).status, 404);
    await push("1");
    assert.equal(await architectureOf(), process.arch === "x64" ? "amd64" : process.arch);
  });

  it("looks at a base's tag when it builds anyway, and does not go back through another manager", async () => {
    const Dockerfile = `FROM ${base}\nCOPY db /db\nRUN echo = $V`;
    const [here, there] = [project(one, "shop", Dockerfile), project(two, "shop", Dockerfile)];
    assert.deepEqual(await printed(there), ["1"]);
    await push("2");
    for (const site of [here, there]) site.write({ "db/a.sql": "2" });
    assert.deepEqual(await printed(here), ["2"]);
    assert.match(await there.skep("deploy"), /^No changes: release 2 /);

    registry.kill("SIGKILL");
    await once(registry, "exit");
    for (const site of [here, there]) site.write({ "db/a.sql": "3" });
    assert.match(await there.skep("deploy", 1), /was built on a later \S+ than this node has/);
    assert.match(await here.skep("deploy"), /cannot look for a newer.*\| = 2$/ms);
  });
});
