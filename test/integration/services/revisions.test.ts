import assert from "node:assert/strict";
import { join } from "node:path";
import { type Operator, operator } from "../../support/cluster/operator.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { versionedImage } from "../../support/cluster/versions.ts";
import { tempFolder, writeFiles } from "../../support/folders.ts";
import { until } from "../../support/until.ts";

interface User extends Operator {
  /** The folder that the service has at /dependency. */
  readonly folder: string;
  /** Makes the service's dependency accept this password; "" is an outage. */
  accept(password: string): void;
}

describe("the revisions of a service, with Skep's and Docker's CLI", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [versionedImage] });
  });
  after(async () => await cluster?.destroy());

  async function withBothClients(name: string, incident: (user: User) => Promise<void>) {
    const runs = (["skep", "docker"] as const).map(async (client) => {
      const folder = tempFolder("dependency");
      const accept = (password: string) => void writeFiles(folder, { password });
      const user = { ...operator(cluster.first, client, `${name}-${client}_web`), folder, accept };
      accept("one");
      await incident(user);
      await user.run("rm NAME");
    });
    await Promise.all(runs);
  }

  async function create(user: User, flags = ""): Promise<void> {
    const mount = `--mount type=bind,src=${user.folder},dst=/dependency,readonly`;
    const settings = `--no-resolve-image --restart-delay 1s -e VERSION=1 -e PASSWORD=one ${mount}`;
    await user.run(`create -d --name NAME ${settings} ${flags} skep-versioned`.replace("  ", " "));
    await hasHistory(user, "1 completed");
  }

  function hasHistory({ history }: Operator, want: string): Promise<unknown> {
    return until(`the history is ${want}`, 90_000, async () => (await history()) === want, 300);
  }

  async function rotate(user: User): Promise<void> {
    user.accept("two");
    await user.run("update -d --env-add VERSION=2 --env-add PASSWORD=two NAME");
    await hasHistory(user, "2 completed, 1 completed");
  }

  async function crashesTwice({ run, accept }: User): Promise<void> {
    const count = async () => (await run("ps NAME")).match(/non-zero exit/g)?.length ?? 0;
    accept("");
    await until("the tasks keep crashing", 90_000, async () => (await count()) >= 4, 300);
  }

  it("does not roll back a restart while the dependency is away", () =>
    withBothClients("restart", async (user) => {
      await create(user, "--update-failure-action rollback");
      await rotate(user);
      await crashesTwice(user);
      await user.run(user.client === "skep" ? "restart -q NAME" : "update -q --force NAME", [1]);
      user.accept("two");
      await user.reaches("completed");
      await user.serves("2", 1);
      assert.equal(await user.history(), "2 completed, 1 completed");
    }));

  it("rolls a mistaken edit back to the version that only its dependency had stopped", () =>
    withBothClients("edit", async (user) => {
      await create(user);
      await rotate(user);
      await crashesTwice(user);
      await user.run("update -q --env-add VERSION=3 NAME", [1]);
      await user.run("rollback -q NAME", [1]);
      user.accept("two");
      await hasHistory(user, "4 failed, 3 failed, 2 completed, 1 completed");
      await user.serves("2", 1);
      await user.run("update -q NAME");
      await hasHistory(user, "4 completed, 3 failed, 2 completed, 1 completed");
    }));

  it("heals a paused update when the dependency follows", () =>
    withBothClients("follow", async (user) => {
      const check = "--health-cmd false --health-interval 1s --health-retries 1";
      await create(user, "--replicas 2 --update-order start-first");
      await user.run(`update -q ${check} NAME`, [1]);
      await user.run(
        "update -q --no-healthcheck --env-add VERSION=2 --env-add PASSWORD=two NAME",
        [1],
      );
      user.accept("two");
      await user.serves("2", 2);
      await user.reaches("paused");
      await user.command("service resume -q NAME", [0], "skep");
      await hasHistory(user, "3 completed, 2 failed, 1 completed");
    }));

  it("keeps the way back while a version with a wrong password waits for its dependency", () =>
    withBothClients("waits", async (user) => {
      await create(user, "--update-monitor 2s");
      await user.run(
        "update -q --env-add VERSION=2 --env-add PASSWORD=wrong --env-add WAITS=yes NAME",
        [1],
      );
      await user.serves("1", 1);
      user.accept("");
      await until(
        "the new version has run for twice its monitor period",
        90_000,
        async () => {
          return (
            /Running (?:[5-9]|\d\d) seconds/.test(await user.run("ps NAME")) &&
            (await user.tasks("2")).length === 1
          );
        },
        500,
      );
      user.accept("one");
      await user.serves("1", 1);
      assert.equal(await user.history(), "2 failed, 1 completed");
      const status = await user.command("status", [0, 1], "skep");
      const advice = new RegExp(
        `service rollback waits-${user.client}_web --to 1 --if-revision 2`,
      ).exec(status);
      assert.ok(advice, status);
      await user.command(advice[0], [0], "skep");
      await hasHistory(user, "3 completed, 2 failed, 1 completed");
    }));

  it("does not roll back to the revision of a release that has failed in another service", async () => {
    const user = operator(cluster.first, "skep", "undone_web");
    const folder = tempFolder("undone");
    const release = (web: string, worker: string, exitCodes: number[]) => {
      const service = (VERSION: string, monitor: string) => ({
        image: "skep-versioned",
        environment: { VERSION },
        deploy: { update_config: { monitor } },
      });
      const services = {
        web: service(web, "1s"),
        worker: service(worker, worker === "late" ? "10s" : "1s"),
      };
      writeFiles(folder, { "compose.yaml": JSON.stringify({ name: "undone", services }) });
      return user.command(`deploy --resolve-image never -f ${folder}/compose.yaml`, exitCodes);
    };
    await release("1", "1", [0]);
    await release("2", "late", [1]);
    await hasHistory(user, "3 completed, 2 failed, 1 completed");
    assert.match(await user.run("rollback -q NAME"), /already rolled back/);
    await user.serves("1", 1);
    assert.match(
      await user.run("rollback -d --to 2 NAME"),
      /revision 2 of service undone_web, from release 2, has failed/,
    );
  });

  it("serves with the target of an abandoned rollback when the dependency goes back too", () =>
    withBothClients("back", async (user) => {
      await create(user);
      await rotate(user);
      await user.run("rollback -q NAME", [1]);
      await hasHistory(user, "4 completed, 3 failed, 2 completed, 1 completed");
      user.accept("one");
      await user.serves("1", 1);
      await user.run("rollback -q NAME");
      await user.reaches("rollback_completed");
      await user.serves("1", 1);
    }));

  it("rolls back past a scaling from 0 whose tasks crash", () =>
    withBothClients("zero", async (user) => {
      await create(user);
      await user.run("scale -d NAME=0");
      await user.run("update -d --env-add VERSION=bad NAME");
      assert.equal(await user.history(), "2 open, 1 completed");
      await user.run("scale -d NAME=2");
      await hasHistory(user, "2 failed, 1 completed");
      await user.run("rollback -q NAME");
      await user.serves("1", 2);
    }));

  it("rolls back a command that exits with 0", () =>
    withBothClients("periodic", async (user) => {
      await create(user, "-e PERIODIC=yes");
      // Docker's client waits for a task that keeps running.
      const wait = user.client === "skep" ? "-q" : "-d";
      await user.run(`update ${wait} --env-add VERSION=2 NAME`);
      await hasHistory(user, "2 completed, 1 completed");
      await user.run(`rollback ${wait} NAME`);
      await user.reaches("rollback_completed");
      assert.match(
        (await user.inspect()).Spec.TaskTemplate.ContainerSpec?.Env?.join() ?? "",
        /VERSION=1/,
      );
    }));

  function deploy(user: User, stack: string, environment: object, exitCodes = [0]) {
    const web = {
      image: "skep-versioned",
      environment,
      volumes: [`${user.folder}:/dependency:ro`],
      deploy: {
        replicas: 2,
        restart_policy: { delay: "1s" },
        update_config: { order: "start-first" },
      },
    };
    const folder = writeFiles(tempFolder("stack"), {
      "stack.yml": JSON.stringify({ version: "3.9", services: { web } }),
    });
    const flags = `-c ${join(folder, "stack.yml")} --resolve-image never --detach=false`;
    return user.command(`stack deploy ${flags} ${stack}-${user.client}`, exitCodes);
  }

  it("rolls back past an unchanged deploy and a restart, and to a chosen revision", () =>
    withBothClients("wrong", async (user) => {
      for (const VERSION of ["1", "2", "2"])
        await deploy(user, "wrong", { VERSION, PASSWORD: "one" });
      await user.run("update -q --force NAME");
      const output = await user.run("rollback -q NAME");
      if (user.client === "skep")
        assert.match(output, /to revision 1 \(completed\):\n.*environment\.VERSION/);
      await user.serves("1", 2);
      await user.run("scale -d NAME=3");
      await user.command("service rollback -q --to 2 NAME", [0], "skep");
      await user.serves("2", 3);
    }));

  it("resumes a paused update when the same file is deployed again", () =>
    withBothClients("again", async (user) => {
      await deploy(user, "again", { VERSION: "1", PASSWORD: "one" });
      const next = { VERSION: "2", PASSWORD: "one", FAULT: "/dependency/fault" };
      writeFiles(user.folder, { fault: "yes" });
      await deploy(user, "again", next, [1]);
      writeFiles(user.folder, { fault: "" });
      await deploy(user, "again", next);
      await user.serves("2", 2);
      assert.equal(await user.history(), "2 completed, 1 completed");
    }));

  it("refuses a revision whose secret or image is gone, and names it", async () => {
    const user = operator(cluster.first, "skep", "gone");
    const folder = writeFiles(tempFolder("secret"), { key: "key" });
    await user.command(`secret create key ${folder}/key`);
    await user.run(
      "create -d --name NAME --replicas 0 --no-resolve-image --secret key skep-versioned",
    );
    await user.run("update -d --no-resolve-image --secret-rm key --image 127.0.0.1:1/gone:1 NAME");
    for (const version of [3, 4])
      await user.run(
        `update -d --no-resolve-image --image skep-versioned --env-add VERSION=${version} NAME`,
      );
    await user.command("secret rm key");
    assert.match(await user.run("rollback -d --to 1 NAME", [1]), /secret not found: key/);
    assert.match(
      await user.run("rollback -d --to 2 NAME", [1]),
      /needs the image 127.0.0.1:1\/gone:1/,
    );
    assert.match(await user.run("rollback -d --to 9 NAME", [1]), /choose one of 1, 2, 3, 4$/m);
    assert.equal(await user.history(), "4 open, 3 open, 2 open, 1 open");
  });
});
