import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { must } from "../../../src/base/assert.ts";
import {
  docker,
  failed,
  serviceOf,
  skep,
  sorted,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

const image = "skep-script:1";
/** Nothing listens on this port of a test host. */
const missingImage = "127.0.0.1:9/missing:1";
const quick = "--stop-signal SIGKILL --restart-delay 200ms --update-monitor 200ms";
const waitMs = 90_000;

describe("updates that cannot make things worse", function () {
  this.timeout(240_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [{ tag: image, cmd: ["sleep", "1000"] }],
    });
  });

  after(() => cluster?.destroy());

  const words = (line: string) => line.trim().split(/ +/);
  const run = (line: string, ...more: string[]) => skep(cluster.first, ...words(line), ...more);
  const refused = async (line: string, ...more: string[]) => {
    const result = await cluster.first.skep(...words(line), ...more);
    assert.equal(result.exitCode, 1, `${line}: ${result.stdout}`);
    return result.stderr;
  };
  const reaches = (name: string, state: string) =>
    until(
      `${name} to be ${state}`,
      waitMs,
      async () => (await serviceOf(cluster.first, name)).UpdateStatus?.State === state,
    );
  const running = async (name: string): Promise<TaskJson[]> =>
    (await tasksOf(cluster.first, name)).filter(
      ({ Status, DesiredState }) => Status.State === "running" && DesiredState === "running",
    );
  const runningIds = async (name: string) => sorted((await running(name)).map(({ ID }) => ID));

  async function file(name: string, content: string): Promise<string> {
    const path = join(cluster.first.host.stateDir, name);
    await writeFile(path, content);
    return path;
  }

  it("gives a running task another restart policy, which then counts", async () => {
    await run(`service create -q --name settings ${quick} --reserve-memory 64m ${image}`);
    const before = await runningIds("settings");
    await run("service update -q --restart-condition none --reserve-memory 32m settings");
    assert.deepEqual(await runningIds("settings"), before);
    const [container] = await cluster.containersOf("settings");
    process.kill(must(container, "a container").pid, "SIGKILL");
    const tasks = () => tasksOf(cluster.first, "settings");
    // A replacement would be created in the entry that gives the task up.
    await until("the task to be given up", waitMs, async () =>
      (await tasks()).some(({ DesiredState }) => DesiredState === "shutdown"),
    );
    assert.equal((await tasks()).length, 1);
    await run("service rm settings");
  });

  const places = {
    "spare room": "",
    "a host-mode port": "-p mode=host,published=8081,target=80",
    "a global service with a port, start-first":
      "--mode global -p mode=host,published=8082,target=80 --update-order start-first",
    "a full subnet": "--network small --replicas 4 --update-parallelism 0",
    "the only address of a node's network": "--network single",
  };
  for (const [index, [place, flags]] of Object.entries(places).entries()) {
    it(`leaves the old task alone until its successor is prepared: ${place}`, async () => {
      const name = `app${index}`;
      if (flags.includes("small"))
        await run("network create -d overlay --subnet 10.9.0.0/29 small");
      if (flags.includes("single")) {
        await run(
          "network create --config-only --subnet 10.8.0.0/24 --gateway 10.8.0.1 --ip-range 10.8.0.7/32 range",
        );
        await run("network create -d bridge --scope swarm --config-from range single");
      }
      await run(`service create -q --name ${name} ${quick} ${flags} ${image}`);
      const before = await runningIds(name);
      const update = `service update -q --no-resolve-image ${name}`;
      assert.match(await refused(`${update} --image ${missingImage}`), /paused.*No such image/);
      const mount = "--mount-add type=bind,src=/no/such/folder,dst=/data";
      assert.match(
        await refused(`${update} --image ${image} ${mount}`),
        /paused.*\/no\/such\/folder/,
      );
      assert.deepEqual(await runningIds(name), before);

      const [container] = await cluster.containersOf(name);
      process.kill(must(container, "a container").pid, "SIGKILL");
      await until("the old spec to run again", waitMs, async () => {
        const ids = await runningIds(name);
        return ids.length === before.length && !ids.includes(container?.taskId ?? "");
      });

      await run(`${update} --mount-rm /data --env-add VERSION=2`);
      const envs = (await running(name)).map(({ Spec }) => Spec.ContainerSpec?.Env);
      assert.deepEqual(
        envs,
        before.map(() => ["VERSION=2"]),
      );
      assert.doesNotMatch(await run("ps -a --no-trunc"), /-trial-/);
      await run(`service rm ${name}`);
    });
  }

  it("starts a stop-first successor only after the old task's slow shutdown", async () => {
    const script =
      'echo start >> /data/log; trap "sleep 3; echo end >> /data/log; exit" TERM; while :; do sleep 0.1; done';
    await run(
      `service create -q --name slow --update-monitor 200ms --stop-grace-period 10m --mount src=slow,dst=/data ${image} sh -c`,
      script,
    );
    await run("service update -q --force slow");
    assert.equal(await run("service exec slow cat /data/log"), "start\nend\nstart\n");
    await run("service rm slow");
  });

  async function rollsBackStartFirst(
    name: string,
    rollBack: () => Promise<unknown>,
  ): Promise<void> {
    await rollBack();
    await until(`the rollback of ${name}`, waitMs, async () => {
      assert.notEqual((await running(name)).length, 0);
      return (await serviceOf(cluster.first, name)).UpdateStatus?.State === "rollback_completed";
    });
    await run(`service rm ${name}`);
  }

  // These tasks ignore their stop signal, so that a stop-first rollback has a gap of two seconds.
  const slowStop = "--stop-grace-period 2s --update-monitor 200ms";
  for (const [client, call] of Object.entries({ skep, docker })) {
    it(`rolls back in the order of the update, by ${client}`, async () => {
      const cli = (line: string) => call(cluster.first, ...words(line));
      await cli(`service create -q --no-resolve-image --name ${client} ${slowStop} ${image}`);
      const own = client === "skep" ? "--rollback-monitor 200ms" : "";
      await cli(`service update -q --update-order start-first ${own} --env-add A=1 ${client}`);
      await rollsBackStartFirst(client, () => cli(`service rollback -d ${client}`));
    });
  }

  it("does so by itself, for a compose file", async () => {
    const deploy = async (command: string) => {
      const config =
        "update_config: { order: start-first, failure_action: rollback, monitor: 1m }, rollback_config: { monitor: 200ms }";
      const service = `{ image: "${image}", command: [sleep, "1000"], environment: [V=${command}], healthcheck: { test: "true" }, stop_grace_period: 2s, deploy: { replicas: 2, ${config} } }`;
      await run(
        "stack deploy --resolve-image never order -c",
        await file("order.yml", `services: { web: ${service} }`),
      );
    };
    await deploy("1");
    await cluster.converged("order_web", 2, { timeoutMs: waitMs });
    await deploy("2");
    await until("both successors", waitMs, async () => {
      const tasks = await running("order_web");
      return tasks.filter(({ Spec }) => Spec.ContainerSpec?.Env?.[0] === "V=2").length === 2;
    });
    const [{ ID } = { ID: "" }] = await running("order_web");
    const container = (await cluster.containersOf("order_web")).find(({ taskId }) => taskId === ID);
    process.kill(must(container, "a container").pid, "SIGKILL");
    await reaches("order_web", "rollback_started");
    await rollsBackStartFirst("order_web", async () => {});
  });

  it("warns when Docker's CLI fills in another order for rollbacks", async () => {
    const line = `service create -d --no-resolve-image --name mixed --replicas 0 --update-order start-first --rollback-parallelism 2 ${image}`;
    const { stderr } = await cluster.first.docker(...words(line));
    assert.match(stderr, /--rollback-order start-first/);
  });

  it("keeps what an update may return to, until it has completed", async () => {
    const data = await file("data", "text");
    await run("secret create old", data);
    await run("secret create new", data);
    await run("config create old", data);
    await run("network create -d overlay old");
    await run(
      `service create -q --name user ${quick} --secret old --config old --network old ${image}`,
    );
    const update = "service update -q --no-resolve-image user";
    const rotate = "--secret-rm old --secret-add new --config-rm old --network-rm old";
    await refused(`${update} ${rotate} --image ${missingImage}`);
    assert.match(await refused("network rm old"), /in use by .*may be rolled back/);
    const files: string[] = [];
    for (const kind of ["secret", "config"]) {
      files.push(`${kind} rm ${(await run(`${kind} inspect -f {{.ID}} old`)).trim()}`);
      await run(`${kind} rm old`);
      assert.doesNotMatch(await run(`${kind} ls`), /\bold\b/);
    }
    for (const line of files) assert.match(await refused(line), /in use by .*may be rolled back/);
    await refused(`${update} --env-add A=1`);
    for (const line of [...files, "network rm old"])
      assert.match(await refused(line), /in use by .*may be rolled back/);
    await run(`${update} --image ${image}`);
    await run("network rm old");
    await run("service rm user");
  });

  it("prunes and removes a stack in the middle of a failing update", async () => {
    await file("data", "text");
    const stack = (services: string) =>
      file(
        "stack.yml",
        `{ services: { ${services} }, secrets: { a: { file: data }, b: { file: data } } }`,
      );
    const deploy = "stack deploy --prune --resolve-image never gone -c";
    const good = `{ image: "${image}", secrets: [a], stop_signal: SIGKILL }`;
    await run(deploy, await stack(`one: ${good}, two: ${good}`));
    await cluster.converged("gone_one", 1, { timeoutMs: waitMs });
    await run(deploy, await stack(`one: { image: "${missingImage}", secrets: [b] }`));
    await reaches("gone_one", "paused");
    await run("stack rm gone");
    assert.doesNotMatch((await run("secret ls")) + (await run("network ls")), /gone_/);
  });

  const failing = ["sh", "-c", "echo first; echo no such table >&2; exit 3"];
  const lastLines =
    /failed.*non-zero exit \(3\)\nits last log lines:\n(first\nno such table|no such table\nfirst)/;

  it("ends `service create` and `update` when a job has failed for good", async () => {
    const job = "--mode replicated-job --restart-max-attempts 1 --restart-delay 100ms";
    assert.match(await refused(`service create --name job ${job} ${image}`, ...failing), lastLines);
    assert.match(await refused("service update --force job"), lastLines);
    await run("service update --args true job");
    // The failing version is restored, but does not run.
    assert.equal(await run("service rollback job"), "job\n");
    const line = `service create -q --no-resolve-image --name job2 --mode global-job --restart-condition none ${image}`;
    const output = failed("docker", await cluster.first.docker(...words(line), ...failing));
    assert.match(output, /job job2 failed.*non-zero exit \(3\)/);
  });

  for (const [name, mode, others] of [
    ["alone", "replicated-job", ""],
    [
      "awaited",
      "replicated",
      `, web: { image: "${image}", stop_signal: SIGKILL, depends_on: { migrate: { condition: service_completed_successfully } } }`,
    ],
  ]) {
    it(`ends \`stack deploy\` when a job has failed, and runs it again the next time: ${name}`, async () => {
      const script = `[ -e /data/tried ] || { touch /data/tried; ${failing[2]}; }`;
      const job = `{ image: "${image}", command: [sh, -c, "${script}"], volumes: ["data:/data"], deploy: { mode: ${mode}, restart_policy: { condition: none } } }`;
      const path = await file(
        "job.yml",
        `{ services: { migrate: ${job}${others} }, volumes: { data: {} } }`,
      );
      const deploy = `stack deploy --resolve-image never ${name} -c`;
      assert.match(await refused(deploy, path), lastLines);
      assert.match(await run(deploy, path), /Running service \w+_migrate again/);
      assert.match(await run(deploy, path), /Service \w+_migrate is up to date/);
    });
  }
});
