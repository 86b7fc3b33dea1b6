import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { text as readText } from "node:stream/consumers";
import type { LogLineJson } from "../../../src/api/wire/log-line.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import {
  docker,
  nodeIdOf,
  sorted,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const quick = "update_config: { monitor: 100ms }";
const compose = `
x-base: &base { image: skep-test, stop_signal: SIGKILL }
services:
  db:
    <<: *base
    command: [sh, -c, "echo db is up; exec httpd -f -p 127.0.0.1:5432 -h /data"]
    volumes: ["data:/data"]
    deploy: { ${quick} }
  web:
    <<: *base
    command: [sh, -c, "echo web is up >&2; exec nc -ll -p 80 -e wc -c"]
    depends_on: [db]
    deploy: { replicas: 2, ${quick}, placement: { constraints: [node.role==worker] } }
volumes: { data: {} }`;
const broken = `
services:
  migrate:
    image: skep-test
    command: [sh, -c, "echo no such table; exit 1"]
    deploy: { mode: replicated-job, restart_policy: { condition: none } }`;
const deploy = "skep deploy --resolve-image never";

describe("the day's work in a project's folder", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let worker: TestDaemon;
  const children: ChildProcess[] = [];

  before(async () => {
    const daemonArgs: string[] = [];
    let prepared = 0;
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [{}],
      daemonArgs,
      prepare: async (daemon) => {
        prepared += 1;
        if (prepared > 1) return;
        const file = join(daemon.host.stateDir, "access");
        mkdirSync(dirname(file), { recursive: true });
        writeFileSync(file, "ci: deploy=shop\n", { mode: 0o600 });
        daemonArgs.push(`--access-file=${file}`);
      },
    });
    worker = must(cluster.workers[0], "the worker");
    await cluster.heartbeatEvery("30s");
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      "blog/compose.yaml": broken,
      // It stands in for a key with a role.
      "bin/ssh": `#!/bin/sh\nexec skep system dial-stdio --user ci\n`,
    });
    chmodSync(join(shop.folder, "bin/ssh"), 0o755);
    await sh(deploy);
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
  });
  after(async () => await cluster?.destroy());

  it("finds the stack, and takes short names", async () => {
    assert.equal(await sh("skep stack services --format {{.Name}}"), "shop_db\nshop_web\n");
    assert.match(await sh("cd bin; skep stack ps"), /shop_web\.2/);
    assert.equal(await sh("skep service exec web.2 echo hello"), "hello\n");
    assert.equal(await sh("skep service failures --format json web"), "[]\n");
    assert.equal(JSON.parse(await sh("skep stack history 1 --format json")).Number, 1);
    assert.ok(JSON.parse(await sh("skep stack config --format json")).services.web);
    assert.match(await sh("skep stack diff --resolve-image never"), /no changes/i);
    assert.match(await sh("skep stack logs wbe", 1), /no service wbe; it has db, web/);
    assert.match(await sh("cd /; skep service ps web", 1), /service web not found/);
    assert.match(await sh("cd /; skep service ps -p shop web"), /shop_web\.1/);
  });

  it("takes a service for logs and exec, unless a container has that name", async () => {
    assert.match(await sh("skep logs web"), /shop_web\.1\S* +\| web is up/);
    assert.match(await sh("skep logs web.2"), /^shop_web\.2\S* +\| web is up\n$/);
    assert.equal(await sh("skep exec db ls -d /data"), "/data\n");
    assert.match(await sh("skep logs wbe", 1), /No such container: wbe/);
    await docker(cluster.first, "run", "--name", "web", "skep-test", "echo", "alone");
    assert.equal(await sh("skep logs web"), "alone\n");
    assert.equal(await sh("skep logs --grep lone web; skep logs --grep up web"), "alone\n");
    assert.match(await sh("skep logs --grep '(' web", 1), /invalid pattern/);
    assert.match(await sh("skep logs --grep 'web is up'"), /^(web\.\d\S* +\| web is up\n){2,}$/);
    assert.match(await sh("cd /; skep logs", 1), /name a service or container/);
    await docker(cluster.first, "rm", "web");
  });

  it("warns of input that exec does not read", async () => {
    assert.match(
      await sh("skep service exec db cat < compose.yaml"),
      /^WARNING: .*not read; add -i/,
    );
    assert.match(await sh("echo x | skep service exec db cat"), /not read/);
    assert.equal(await sh("echo x | skep service exec -i db cat"), "x\n");
    assert.equal(await sh("skep service exec db cat < /dev/null"), "");
  });

  it("keeps logs over a restart, a scale-down and a new daemon, and follows without repeating", async () => {
    const followed = start("stack logs -f");
    await until("the past", 60_000, () => count(followed.text, "is up") === 3);
    await sh("skep service restart -q web");
    assert.match(await sh(deploy), /No changes/);
    await sh("skep service scale -d web=0");
    await until(
      "no task",
      60_000,
      async () => (await worker.docker("ps", "-aqf", "name=web")).stdout === "",
    );
    await worker.restartAs(worker.build);
    await cluster.first.restartAs(cluster.first.build);
    await until(
      "the kept logs",
      60_000,
      async () => count((await shop.run("service logs web")).stderr, "shop_web.") === 4,
    );
    await until("all nodes", 60_000, async () => (await shop.run("stack logs")).exitCode === 0);
    const json = await sh("skep stack logs --format json");
    const lines = json
      .trim()
      .split("\n")
      .map((text) => JSON.parse(text) as LogLineJson);
    assert.deepEqual(sorted(lines.map(({ Task }) => Task.slice(5))), [
      "db.1",
      "web.1",
      "web.1",
      "web.2",
      "web.2",
    ]);
    const times = lines.map(({ Time }) => Time);
    assert.deepEqual(times, sorted(times));
    assert.equal(count(await sh(`skep stack logs --since ${times[3]}`), "is up"), 2);
    assert.equal(await sh("skep stack logs --raw --tail 1 web"), "web is up\n");
    assert.equal(await docker(cluster.first, "service", "logs", "shop_web"), "");
    await sh(`${deploy}; skep service exec db sh -c 'echo the end > /proc/1/fd/1'`);
    await until(
      "new lines",
      60_000,
      () => followed.text.includes("the end") && count(followed.text, "is up") >= 7,
    );
    assert.equal(count(followed.text, "is up"), 7, followed.text);
    assert.equal(await followed.interrupt(), 130);
  });

  it("keeps the logs of a failed release, but not for the deployer of another stack", async () => {
    await sh(`cd blog; ${deploy}`, 1);
    await sh("cd blog; skep stack rm --force --detach=false");
    for (const line of [
      "cd blog; skep stack logs",
      "cd blog; skep service logs migrate",
      "cd /; skep service logs blog_migrate",
    ])
      assert.match(await sh(line), /migrate\S*@\S+ \| no such table/);
    const ci = "skep -H ssh://127.0.0.1";
    assert.equal(count(await sh(`${ci} stack logs web`), "is up"), 6);
    assert.match(await sh(`${ci} stack logs -p blog`, 1), /lacks the right "read=blog"/);
    assert.match(await sh(`${ci} stack logs blog_migrate`, 1), /no service blog_migrate/);
    await sh(`${ci} service exec db true; ${ci} volume cp data:/ - >/dev/null`);
    await sh(`${ci} stack stop web; ${ci} stack start`);
  });

  it("copies files into a volume and out of it", async () => {
    await sh(`mkdir -p in/deep/empty; head -c 5000000 /dev/urandom > in/big; echo one > 'in/deep/ä b'
      : > in/none; chmod 750 in/none; ln -s /nowhere in/link; skep service exec db chown 70:71 /data`);
    assert.match(await sh("skep volume cp in data:/"), /Copied 5MB to shop_data:\//);
    await sh("skep volume cp data:/in out; diff -r --no-dereference in out");
    await sh("skep volume cp data:/ all; diff -r --no-dereference in all/in");
    await sh("skep volume cp in/none data:/new/name; skep volume cp in/deep/. data:new");
    assert.equal(
      await sh("skep service exec db stat -c %u:%g:%a /data/new /data/new/name"),
      "70:71:755\n70:71:750\n",
    );
    assert.equal(await sh("skep volume cp -q 'data:/new/ä b' .; cat 'ä b'"), "one\n");
    await sh("skep volume cp data:/in/deep - | skep volume cp - data:/new");
    assert.equal(await sh("skep service exec db ls /data/new/deep/empty"), "");
  });

  it("refuses wrong copies, and keeps a file whose replacement is cut off", async () => {
    assert.match(
      await sh("skep volume cp data:/nothing .", 1),
      /shop_data:\/nothing does not exist/,
    );
    assert.match(await sh("skep volume cp in nothing:/", 1), /no node has a volume nothing/);
    assert.match(await sh("skep volume cp in data:/in/big", 1), /is a file/);
    assert.match(await sh("skep volume cp in out", 125), /one side must be VOLUME:PATH/);
    assert.match(await sh("skep volume cp - data:/ < in/big", 1), /not a tar file/);
    assert.match(await sh("tar -c in/big | head -c 99999 | skep volume cp - data:/", 1), /damaged/);
    await sh(`skep service exec db ln -s ${shop.folder} /data/host`);
    assert.match(await sh("skep volume cp data:/host/compose.yaml x", 1), /does not exist/);
    assert.match(await sh("skep volume cp in/none data:/host/new/x", 1), /is a symbolic link to/);
    await sh("skep volume cp data:/in again; diff -r --no-dereference in again");
  });

  it("forwards ports, also to the task after a restart", async () => {
    const [db, web] = [start("service forward db :5432 :9"), start("service forward web :80")];
    const portsOf = ({ text }: { text: string }) => text.match(/(?<=127\.0\.0\.1:)\d+/g) ?? [];
    await until("the listeners", 60_000, () => portsOf(db).length + portsOf(web).length === 3);
    const [open, closed] = portsOf(db);
    const get = `curl -sSf --noproxy '*' http://127.0.0.1:${open}/in/big | cmp - in/big`;
    await Promise.all([sh(get), sh(get), sh(get)]);
    const socket = connect(Number(portsOf(web)[0]), "127.0.0.1").end(Buffer.alloc(1_000_000));
    assert.equal((await readText(socket)).trim(), "1000000");
    await assert.rejects(readText(connect(Number(closed), "127.0.0.1")), /ECONNRESET/);
    await until("the reason", 60_000, () =>
      db.text.includes("nothing in the task listens on TCP port 9"),
    );
    assert.match(await sh(`skep service forward db ${open}:5432`, 1), /in use; choose another/);
    await sh(`skep service restart -q db; ${get}`);
    assert.equal(await db.interrupt(), 130);
  });

  it("stops and starts in order, and copies meanwhile, but not into a volume that moves away", async () => {
    assert.equal(
      await sh("skep stack stop"),
      "Stopping service shop_web\nStopping service shop_db\n",
    );
    assert.deepEqual(await cluster.containersOf("shop_db"), []);
    assert.equal(count(await sh("skep stack services"), "0/0 (stopped)"), 2);
    assert.match(await sh("skep status"), /No problems/);
    assert.match(await sh("skep service forward db :5432", 1), /no running task/);
    const upload = start("volume cp - data:/");
    await sh("echo two > late; tar -cf late.tar late");
    upload.child.stdin?.write(readFileSync(join(shop.folder, "late.tar")));
    await until(
      "the first file",
      60_000,
      async () => (await shop.run("volume cp data:/late -")).exitCode === 0,
    );
    const [{ NodeID: home } = {}] = await tasksOf(cluster.first, "shop_db");
    const other = (await Promise.all(cluster.members.map(nodeIdOf))).find((id) => id !== home);
    await sh(`skep volume move data ${other}`);
    await until(
      "the refusal",
      60_000,
      () => upload.child.exitCode === 1 && upload.text.includes("is being moved"),
    );
    await sh("skep volume cp late data:/later");
    assert.equal(
      await sh("skep stack start"),
      "Starting service shop_db\nStarting service shop_web\n",
    );
    assert.equal(await sh("skep service exec db cat /data/late /data/later"), "two\ntwo\n");
  });

  it("starts a stopped stack by a deploy, and rolls back", async () => {
    shop.write({ "compose.yaml": compose.replace("replicas: 2", "replicas: 1") });
    assert.match(await sh(`skep stack stop; ${deploy}`), /shop_db is stopped, and starts/);
    assert.equal(await sh("skep stack services --format {{.Replicas}}"), "1/1\n1/1\n");
    await sh("skep rollback");
    assert.equal(await sh("skep stack services --format {{.Replicas}}"), "1/1\n2/2\n");
  });

  it("copies to a volume on a device that no container has mounted", async () => {
    await sh(`mkdir disk; skep volume create -o type=none -o o=bind -o device=$PWD/disk share`);
    await until("the volume", 60_000, async () =>
      (await sh("skep volume ls --cluster")).includes("share"),
    );
    assert.equal(
      await sh(
        "skep volume cp -q late share:/; skep volume cp -q share:/late back; cat disk/late back",
      ),
      "two\ntwo\n",
    );
    await sh("skep volume rm share");
  });

  /** Runs a script in the project's folder, and resolves with all that it has printed. */
  async function sh(script: string, expected = 0): Promise<string> {
    const PATH = `${shop.folder}/bin:${dirname(binaries.skep)}:${process.env["PATH"]}`;
    const env = {
      PATH,
      SKEP_WRAP: "0",
      HOME: shop.folder,
      SKEP_HOST: `unix://${cluster.first.socket}`,
    };
    const options = { cwd: shop.folder, env, timeoutMs: 120_000 };
    const { exitCode, stdout } = await tryCommand(
      "sh",
      ["-ec", `exec 2>&1 </dev/null; ${script}`],
      options,
    );
    assert.equal(exitCode, expected, `${script}: ${stdout}`);
    return stdout;
  }

  function start(line: string) {
    const child = shop.start(line);
    children.push(child);
    const exited = once(child, "exit");
    const running = {
      child,
      text: "",
      interrupt: async () => child.kill("SIGINT") && (await exited)[0],
    };
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk) => {
        running.text += chunk;
      });
    }
    return running;
  }
});

function count(text: string, part: string): number {
  return text.split(part).length - 1;
}
