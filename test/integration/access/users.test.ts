import assert from "node:assert/strict";
import { appendFileSync, cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runAsClient } from "../../support/cluster/remote-access.ts";
import { makeSshHome } from "../../support/cluster/ssh-hosts.ts";
import { nodesOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { readText, type TestHost } from "../../support/cluster/test-hosts.ts";
import { followInvitation, startUserSshd } from "../../support/cluster/user-logins.ts";
import { until } from "../../support/until.ts";

/** Goes over the shop's compose file. It changes nothing that needs a right. */
const standIns = `x-build: &build { context: redis, dockerfile_inline: "FROM skep-test\\nRUN echo built" }
services:
  web: &idle
    build: *build
    command: sleep 600
    stop_signal: SIGKILL
    healthcheck: { test: "true", start_interval: 1s, interval: 1s }
    deploy: { replicas: 0 }
  db: { <<: *idle, deploy: { replicas: 1 } }
  redis: *idle
  migrate: { build: *build, command: "true" }`;

describe("the users of a swarm, with real sshd", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let first: TestDaemon;
  let second: TestDaemon;
  let laptop: TestHost;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    [first, second] = [cluster.first, must(cluster.workers[0], "the worker")];
    await Promise.all([startUserSshd(first), startUserSshd(second, { port: 2222 })]);
    laptop = await cluster.network.addHost();
    makeSshHome(laptop.stateDir);
  });

  after(() => cluster?.destroy());

  const at = (name: string) => join(laptop.stateDir, name);
  const urlOf = (daemon: TestDaemon) =>
    `ssh://skep-user@${daemon.host.ip}${daemon === second ? ":2222" : ""}`;
  const keysOf = ({ host }: TestDaemon) =>
    readText(join(host.stateDir, "sshd/home/.ssh/authorized_keys"));
  const sh = (script: string, to = first) =>
    runAsClient(laptop, to, `export DOCKER_HOST=${urlOf(to)}; ${script}`);
  const add = (name: string) =>
    skep(first, "user", "add", name, "--key", at(".ssh/id_ed25519.pub"), "read");

  it("lets a key in with what the command has printed, also for Docker's CLI", async () => {
    assert.equal(followInvitation(laptop.stateDir, await add("ci")), urlOf(first));
    assert.equal(await sh("skep access whoami"), "ci (ssh): read\nexit 0");
    assert.match(
      await sh("docker node ls; docker swarm join-token worker"),
      /Leader.*ci lacks the right "admin"/s,
    );
    assert.match(
      readText(join(first.host.stateDir, "d/audit.log")),
      new RegExp(`"user":"ci","via":"ssh","from":"${laptop.ip}"`),
    );
  });

  it("gives the key no shell, no terminal and no forwarding", async () => {
    assert.equal(await sh("ssh $DOCKER_HOST echo shell </dev/null"), "exit 0");
    assert.match(await sh("ssh -tt $DOCKER_HOST </dev/null"), /PTY allocation request failed/);
    assert.match(await sh(`ssh -W ${first.host.ip}:22 $DOCKER_HOST </dev/null`), /prohibited/);
    const direct = `skep -H unix://${first.host.stateDir}/sshd/home/api.sock`;
    assert.match(await sh(`${direct} node ls`), /belongs to no user/);
    assert.match(await sh(`${direct} system dial-stdio --user ci`), /does not accept --user/);
  });

  it("gives neither a shell nor a user's rights to a login without the forced command", async () => {
    const [file, keys] = [
      join(first.host.stateDir, "sshd/home/.ssh/authorized_keys"),
      keysOf(first),
    ];
    const [, forced, key] = must(/command="(.*)" (.*)/.exec(keys), keys);
    writeFileSync(file, `${key}\n`);
    try {
      for (const command of ["", "id", forced])
        assert.match(await sh(`ssh $DOCKER_HOST ${command} </dev/null`), /has no shell.*exit 1$/s);
      assert.match(await sh("SKEP_SSH_PERSIST=0 skep node ls"), /ignores authorized_keys/);
    } finally {
      writeFileSync(file, keys);
    }
  });

  it("overrides the settings of ssh that are meant for a login by hand", async () => {
    const script = readText(at("bin/ssh"));
    writeFileSync(at("config"), "RemoteCommand tmux\nLocalForward 5432 127.0.0.1:5432\n");
    writeFileSync(at("bin/ssh"), script.replace("-F none", `-F ${at("config")}`));
    try {
      assert.equal(await sh("skep access whoami; ss -Hltn sport :5432"), "ci (ssh): read\nexit 0");
    } finally {
      writeFileSync(at("bin/ssh"), script);
    }
  });

  it("names all rights that the shop needs before it builds, and they are the manual's", async () => {
    cpSync(join(projectRoot, "examples/shop"), at("shop"), { recursive: true });
    writeFileSync(at("shop/stand-ins.yaml"), standIns);
    for (const Name of ["db_password", "preview_db_password"])
      await first.api("POST", "/secrets/create", { Name, Data: "YQ==" });
    const manual = readFileSync(join(projectRoot, "docs/reference/access.md"), "utf8");
    const rightsOf = (user: string) =>
      must(new RegExp(`^skep user add ${user} --key \\S+ (.*)`, "m").exec(manual)?.[1], user)
        .replaceAll("'", "")
        .split(" ");
    const deploy = (more = "") =>
      sh(`cd shop; skep deploy -f compose.yaml ${more} -f stand-ins.yaml`);
    let advice = "";
    for (const right of ["read", "deploy=blog", "deploy=shop"]) {
      await skep(first, "user", "update", "ci", right);
      const refusal = await deploy();
      assert.doesNotMatch(refusal, /built/);
      advice = must(/runs: skep (.*)\nexit 1$/.exec(refusal)?.[1], refusal);
      assert.deepEqual(
        new Set(advice.split(" --grant ")[1]?.split(",")),
        new Set(rightsOf("ci").filter((candidate) => candidate !== right)),
      );
    }
    await skep(first, ...advice.split(" "));
    assert.match(await deploy(), /built.*exit 0$/s);
    assert.match(await deploy(), /No changes.*exit 0$/s);
    await skep(first, "user", "update", "ci", ...rightsOf("preview"));
    assert.match(await deploy("-p shop-pr-7 --expires 3d -f compose.preview.yaml"), /exit 0$/);
    assert.match(await sh("skep stack rm --volumes shop-pr-7"), /exit 0$/);
    assert.match(await sh("skep stack rm shop"), /lacks the right.*"deploy=shop"/s);
    await skep(first, "user", "update", "ci", "read");
  });

  it("works on a later manager, also after its restart", async () => {
    assert.equal(keysOf(second), "");
    await skep(first, "node", "promote", "h2");
    await until("the key on the new manager", 90_000, async () => keysOf(second) !== "");
    const hosts = followInvitation(laptop.stateDir, await skep(first, "user", "update", "ci"));
    assert.equal(hosts, `${urlOf(first)},${urlOf(second)}`);
    const learned = await sh(
      `skep context create team --host $DOCKER_HOST; skep -c team node ls; cat .skep/contexts.json`,
    );
    assert.ok(learned.includes(`ssh://skep-user@${second.host.ip}`), learned);
    await second.restartAs(second.build);
    await until("a leader", 90_000, () => nodesOf(second).catch(() => undefined));
    assert.match(await sh("skep node ls", second), /Leader.*exit 0$/s);
  });

  it("gives an administrator the same advice as root without a quorum", async () => {
    await skep(first, "user", "update", "ci", "admin");
    await second.stop();
    try {
      await until("a manager that is cut off", 90_000, async () =>
        /exit 1$/.test(await sh("skep ps")),
      );
      for (const line of ["status", "node ls", "service scale shop_db=2"]) {
        const { stdout, stderr } = await first.skep(...line.split(" "));
        for (const output of [stdout + stderr, await sh(`skep ${line}`)]) {
          assert.match(output, /skep swarm init --force-new-cluster/);
          assert.doesNotMatch(output, /rpc error/);
        }
      }
    } finally {
      await second.start();
    }
    await until("a leader", 90_000, () => nodesOf(second).catch(() => undefined));
    await skep(first, "user", "update", "ci", "read");
  });

  it("locks a removed user out of every manager, with open streams and an open login", async () => {
    const shared = "ssh -S login $DOCKER_HOST";
    const ask = `printf 'GET /access/whoami HTTP/1.0\\r\\n\\r\\n' | ${shared} api`;
    assert.match(await sh(`${shared} -M -N -f >/dev/null 2>&1; ${ask}`), /"User":"ci"/);
    await skep(first, "node", "update", "--label-add", "an=event", "h1");
    const streams = [first, second].map((to, index) =>
      sh(`skep events --since 1h >events${index}`, to),
    );
    await until("events", 90_000, async () =>
      [0, 1].every((index) => readText(at(`events${index}`)) !== ""),
    );
    await skep(first, "user", "rm", "ci");
    for (const ended of await Promise.all(streams)) assert.match(ended, /exit 1$/);
    assert.match(await sh(ask), /403 Forbidden.*belongs to no user/s);
    for (const to of [first, second])
      assert.match(await sh("ssh $DOCKER_HOST </dev/null", to), /Permission denied/);
    await add("dana");
    assert.match(await sh(ask), /"User":"dana"/);
  });

  it("takes the keys from a demoted manager", async () => {
    assert.notEqual(keysOf(second), "");
    await skep(first, "node", "demote", "h2");
    await until("the end of the keys", 90_000, async () => keysOf(second) === "");
  });

  it("names an AllowUsers that keeps the account out, and leaves it alone", async () => {
    const path = join(first.host.stateDir, "sshd/config");
    appendFileSync(path, "AllowUsers root\n");
    const config = readFileSync(path, "utf8");
    assert.match(
      (await first.skep("user", "update", "dana")).stderr,
      /cannot log in at h1.*add skep-user to AllowUsers/,
    );
    assert.equal(readFileSync(path, "utf8"), config);
    writeFileSync(path, config.replace("AllowUsers root", "$& skep-user"));
    assert.equal((await first.skep("user", "update", "dana")).stderr, "");
  });

  it("brings the users back from the repository after a total loss", async () => {
    writeFileSync(at("password"), "correct horse battery");
    await skep(first, "secret", "create", "restic", at("password"));
    await skep(first, "stack", "rm", "shop");
    await skep(first, "swarm", "repository", "set", at("repo"), "--password-secret=restic");
    for (const daemon of [second, first]) await skep(daemon, "swarm", "leave", "--force");
    await until("the end of the keys", 90_000, async () => keysOf(first) === "");
    const from = ["--repository", at("repo"), "--password-file", at("password")];
    await skep(second, "swarm", "restore", ...from, "--advertise-addr", second.host.ip);
    await until("the restored key", 90_000, async () => keysOf(second) !== "");
    assert.equal(await sh("skep access whoami", second), "dana (ssh): read\nexit 0");
  });
});
