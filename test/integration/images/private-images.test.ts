import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import {
  getJson,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { registryArgs, writeRandomImage } from "../../support/images/image-hosts.ts";
import { basic, TestRegistry } from "../../support/images/test-registry.ts";
import { until } from "../../support/until.ts";

const timeoutMs = 90_000;

describe("private images", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let registry: TestRegistry;
  let address: string;
  let password = "token-of-today";
  /** While it is set, the worker's requests wait here. */
  let held: (() => void)[] | undefined;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, daemonArgs: registryArgs });
    [manager, worker] = [cluster.first, must(cluster.workers[0], "the worker")];
    registry = await TestRegistry.start(manager.host, "host");
    const { port } = await registry.serve((incoming, answer) => {
      const forward = () => registry.forward(incoming, answer);
      if (incoming.headers.authorization !== basic(`ann:${password}`))
        answer.writeHead(401, { "www-authenticate": 'Basic realm="test"' }).end();
      else if (held && incoming.socket.remoteAddress?.endsWith(worker.host.ip)) held.push(forward);
      else forward();
    });
    address = `${manager.host.ip}:${port}`;
    const copy = `env NO_PROXY=* skopeo --insecure-policy copy --dest-tls-verify=false --dest-creds=ann:${password}`;
    for (const name of ["app", "idle", "other"].map((one) => `${address}/${one}:1`)) {
      const path = await writeRandomImage(manager.host, name, 1000);
      await manager.host.exec([...copy.split(" "), `docker-archive:${path}`, `docker://${name}`]);
    }
  });
  after(async () => {
    registry?.close();
    await cluster?.destroy();
  });

  async function asAnn(...args: string[]): Promise<void> {
    const env = { ...process.env, DOCKER_CONFIG: join(manager.host.stateDir, "ann") };
    const said = await tryCommand(binaries.skep, ["-H", `unix://${manager.socket}`, ...args], {
      env,
      timeoutMs: 2 * timeoutMs,
    });
    assert.equal(said.exitCode, 0, said.stdout + said.stderr);
  }

  it("are deployed after a login, which a new leader gets again", async () => {
    const file = join(manager.host.stateDir, "compose.json");
    const services = {
      app: { image: `${address}/app:1`, stop_signal: "KILL" },
      idle: { image: `${address}/idle:1`, deploy: { replicas: 0 } },
    };
    writeFileSync(file, JSON.stringify({ services }));
    await skep(manager, "node", "update", "--availability=pause", "h1");
    await asAnn("login", "--username=ann", `--password=${password}`, address);
    held = [];
    const changeLeader = async (): Promise<void> => {
      await until("the worker's pull", timeoutMs, () => held?.length !== 0);
      await manager.restartAs(manager.build);
      await until(
        "the logins",
        timeoutMs,
        async () =>
          (await getJson<ReleaseJson>(manager, "/stacks/shop/releases/1").catch(() => undefined))
            ?.HasLentLogins,
      );
      for (const forward of held ?? []) forward();
      held = undefined;
    };
    await Promise.all([asAnn("deploy", "-p", "shop", "-f", file), changeLeader()]);
  });

  it("come to two nodes, also without a task", async () => {
    for (const service of ["shop_app", "shop_idle"]) {
      const image = (await serviceOf(manager, service)).Spec.TaskTemplate.ContainerSpec?.Image;
      for (const daemon of [manager, worker])
        await until(
          `a copy of ${image}`,
          timeoutMs,
          async () => (await daemon.api("GET", `/images/${image}/json`)).status === 200,
        );
    }
  });

  it("leave no login with their services", async () => {
    await skep(
      manager,
      ..."service update -d --replicas=1 --no-resolve-image shop_idle --image".split(" "),
      `${address}/other:1`,
    );
    await until("a refusal", timeoutMs, async () =>
      (await tasksOf(manager, "shop_idle")).some(({ Status }) =>
        /may require login/.test(Status.Err ?? ""),
      ),
    );
  });

  it("outlive their node after the token has expired", async () => {
    password = "token-of-tomorrow";
    await skep(manager, "node", "update", "--availability=active", "h1");
    await skep(worker, "swarm", "leave");
    await until(
      "the task on the manager",
      timeoutMs,
      async () => (await cluster.containersOf("shop_app", [manager])).length === 1,
    );
  });
});
