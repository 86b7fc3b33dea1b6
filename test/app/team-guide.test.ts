import assert from "node:assert/strict";
import { type ChildProcess, execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { must } from "../../src/base/assert.ts";
import { skep, TestCluster, tasksOf } from "../support/cluster/test-cluster.ts";
import { projectRoot } from "../support/cluster/test-daemon.ts";
import { readText } from "../support/cluster/test-hosts.ts";
import { followInvitation, startUserSshd } from "../support/cluster/user-logins.ts";
import { writeFiles } from "../support/folders.ts";
import { until } from "../support/until.ts";
import { Teammate } from "./teammate.ts";

const guide = readFileSync(join(projectRoot, "docs/guides/team.md"), "utf8");
/** The first commands under a heading of the guide. */
const commandsOf = (heading: string) =>
  must(new RegExp(`## ${heading}\n.*?\`\`\`sh\n(.*?)\`\`\``, "s").exec(guide)?.[1], heading);

const project = {
  "compose.yaml": `
name: shop
services:
  web:
    build: src
    command: [sh, -c, "seq 1 9; echo timeout; seq 11 19; exec httpd -f -p 8000 -h /app"]
    stop_signal: SIGKILL
    environment: { PW: "\${PW:-password-of-the-file}" }
    volumes: [uploads:/uploads]
    x-routes: ["\${COMPOSE_PROJECT_NAME}.example.com:8000"]
    deploy: { update_config: { monitor: 100ms } }
volumes: { uploads: {} }
`,
  "src/Dockerfile": "FROM skep-test\nCOPY . /app\nRUN sh /app/build\n",
  "src/build": "",
  "src/index.html": "1\n",
};
const push = "git add -A; git commit -qm edit; git push -q origin HEAD";
const deploy = "skep deploy --resolve-image never";

// Each case continues with what the one before has left.
describe("the team of the guide, over SSH", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let team: Record<"alice" | "bob" | "carol" | "dan" | "ci", Teammate>;
  let origin = "";
  const receivers: ChildProcess[] = [];

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, images: [{}, { tag: "busybox:1.37" }] });
    await Promise.all(cluster.managers.map((manager) => startUserSshd(manager)));
    const office = await cluster.network.addHost();
    const hire = (name: string, index: number) => new Teammate(office, name, 1000 + index);
    const all = ["alice", "bob", "carol", "dan", "ci"].map(hire);
    team = Object.fromEntries(all.map((one) => [one.name, one])) as typeof team;
    team.ci.env["CI"] = "true";
    for (const line of commandsOf("Give everybody their rights").trim().split("\n")) {
      const words = line.replace(/ +#.*/, "").replaceAll("'", "").split(" ").slice(1);
      const one = must(
        all.find(({ name }) => name === words[2]),
        line,
      );
      const output = await skep(cluster.first, ...words.with(4, one.publicKey));
      one.env["SKEP_HOST"] = followInvitation(one.home, output);
    }
    origin = join(office.stateDir, "shop.git");
    execFileSync("git", ["init", "-q", "--bare", "--shared=0666", origin]);
    writeFiles(join(office.stateDir, "files"), project);
    await team.bob.run(`git clone -q ${origin} shop; cp -r ../files/. shop; cd shop; ${push}`);
    await team.bob.run(`cd shop; ${deploy}`);
    await team.carol.run(`git clone -q ${origin} shop; cd shop; ${deploy} -p staging`);
  });
  after(async () => {
    for (const receiver of receivers) receiver.kill();
    await cluster?.destroy();
  });

  const served = () => team.bob.run("skep service exec shop_web cat /app/index.html");
  const commit = async (page: string, build = "") => {
    const edit = `echo ${page} >src/index.html; echo '${build}' >src/build`;
    await team.bob.run(`cd shop; ${edit}; ${push}`);
    await team.ci.run(`git clone -q file://${origin} job${page}`);
  };
  const job = (page: string) => team.ci.sh(`cd job${page}; ${deploy} >../log${page} 2>&1`);
  const logOf = (page: string) => readText(join(team.ci.home, `log${page}`));
  const untilLogged = (page: string, pattern: RegExp) =>
    until(`${pattern} of job ${page}`, 120_000, () => pattern.test(logOf(page)));

  it("lets the junior developer debug staging, and read production's logs", async () => {
    await team.carol.run("skep service exec staging_web sh -c 'echo picture >/uploads/1'");
    const output = await team.carol.run(commandsOf("Debug a stack"));
    assert.match(output, /PW=password-of-the-file.*httpd -f/s);
    assert.match(output, /- 7\n.*- 8\n.*- 9\n.*\| timeout\n.*- 11\n.*- 12\n.*- 13\n/);
    assert.doesNotMatch(output, /- (6|14)\n/);
    assert.match(output, /shop_web.*staging_web|staging_web.*shop_web/s);
    assert.equal(readText(join(team.carol.home, "uploads/1")), "picture\n");
    const forwarded = await team.carol.run(
      `skep service forward staging_web 8123:8000 >/dev/null 2>&1 & trap "kill $!" EXIT
      curl -s --retry 30 --retry-connrefused --retry-delay 1 http://127.0.0.1:8123`,
    );
    assert.equal(forwarded, "1\n");
    const events = await team.carol.run("skep events --since 1h --until 0s");
    assert.match(events, /service create .*name=shop_web/);
  });

  it("lets her reach staging's container on the manager that runs it", async () => {
    const [task] = await tasksOf(cluster.first, "staging_web");
    const nodes = await Promise.all(
      cluster.managers.map((it) => skep(it, "info", "-f", "{{.Swarm.NodeID}}")),
    );
    const { host } = must(
      cluster.managers[nodes.findIndex((id) => id.trim() === task?.NodeID)],
      "its node",
    );
    const script = `export SKEP_HOST=ssh://skep-user@${host.ip}; id=$(skep ps -qf name=staging_web)
      echo note >note; docker -H $SKEP_HOST cp note $id:/note; skep exec $id cat /note`;
    assert.match(await team.carol.run(script), /note\n$/);
  });

  it("lets her do nothing else in production, and says what she can do", async () => {
    for (const command of [
      ...["exec shop_web env", "debug shop_web id", "forward shop_web 8124:8000"],
      ...["scale shop_web=0", "run shop_web true", "restart shop_web", "rm shop_web"],
    ]
      .map((rest) => `skep service ${rest}`)
      .concat(
        ...[
          "skep volume cp shop_uploads:/ stolen",
          "skep env set -p shop PW=x",
          "skep stack rm shop",
        ],
        `cd shop; ${deploy}`,
      )) {
      const { exitCode, stdout, stderr } = await team.carol.sh(`${command} </dev/null`);
      assert.notEqual(exitCode, 0, command);
      assert.match(stderr, /carol lacks the right "deploy=shop"/, command);
      assert.doesNotMatch(stdout + stderr, /password-of|(POST|GET) \//, command);
    }
    const { stderr } = await team.carol.sh("skep service exec shop_web env");
    await team.carol.run(must(/Instead, you can .*"(skep .*)"/.exec(stderr)?.[1], stderr));
    assert.match(await team.carol.run("skep service inspect shop_web"), /PW=\(hidden\)/);
  });

  it("shows the reader of production nothing of staging", async () => {
    const lists = "stack service network secret config route"
      .split(" ")
      .map((noun) => `skep ${noun} ls`);
    const others = [
      "volume ls --cluster",
      "top",
      "timeline",
      "events --since 1h --until 0s",
      "route top shop_web --since 3d",
    ];
    const output = await team.dan.run(
      [...lists, ...others.map((rest) => `skep ${rest}`)].join("\n"),
    );
    assert.match(output, /shop_uploads/);
    assert.doesNotMatch(output, /staging/);
    assert.match((await team.dan.sh("skep service logs staging_web")).stderr, /"read=staging"/);
  });

  it("ends three pushes within ten seconds on the newest, also if the leader changes", async () => {
    for (const page of ["2", "3", "4"]) await commit(page, page === "2" ? "sleep 12" : "");
    const leader = await cluster.leader();
    // A build ends with its daemon, so the jobs use the other managers.
    const hosts = team.ci.env["SKEP_HOST"]?.split(",") ?? [];
    team.ci.env["SKEP_HOST"] = hosts.filter((url) => !url.endsWith(leader.host.ip)).join();
    const jobs = [job("2")];
    await untilLogged("2", /sh \/app\/build/);
    for (const page of ["3", "4"]) {
      jobs.push(job(page));
      await untilLogged(page, /Waiting for a deploy of stack shop by ci/);
    }
    await leader.stop("SIGKILL");
    await leader.start();
    const results = await Promise.all(jobs);
    const logs = ["2", "3", "4"].map(logOf);
    assert.deepEqual(
      results.map(({ exitCode }) => exitCode),
      [0, 0, 0],
      logs.join("\n"),
    );
    for (const [index, log] of logs.entries())
      assert.match(log, new RegExp(`Deploying release ${index + 2}`));
    assert.equal(await served(), "4\n");
  });

  it("ends a job with 0 that a later push has overtaken, and forgets one that was killed", async () => {
    await commit("5");
    await commit("6", "sleep 8");
    const newer = job("6");
    await untilLogged("6", /sh \/app\/build/);
    const killed = `cd job5; ${deploy} >../killed & until grep -q Waiting ../killed; do sleep 0.2; done; kill -9 $!`;
    await team.ci.run(killed);
    const results = await Promise.all([newer, job("5")]);
    assert.deepEqual(
      results.map(({ exitCode }) => exitCode),
      [0, 0],
      logOf("5") + logOf("6"),
    );
    assert.match(logOf("5"), /a later push has gone first/);
    assert.equal(await served(), "6\n");
    assert.equal((await job("5")).exitCode, 1, "a job that is run again is late, not overtaken");
  });

  it("deploys nothing of a checkout that was edited while it waited", async () => {
    await commit("7", "sleep 6");
    const first = job("7");
    await untilLogged("7", /sh \/app\/build/);
    const { exitCode, stderr } = await team.bob.sh(
      `cd shop; ${deploy} >../waits & until grep -q Waiting ../waits; do sleep 0.2; done
      echo half >src/index.html; wait $!`,
    );
    assert.deepEqual([exitCode, (await first).exitCode], [1, 0]);
    assert.match(stderr, /has changed while this deploy waited/);
    assert.equal(await served(), "7\n");
  });

  it("does not take back a rollback with the pushes that had started before it", async () => {
    await commit("8", "sleep 15");
    await commit("9");
    const jobs = [job("8")];
    await untilLogged("8", /sh \/app\/build/);
    jobs.push(job("9"));
    await untilLogged("9", /Waiting for/);
    await team.bob.run("skep stack rollback shop");
    await Promise.all(jobs);
    for (const page of ["8", "9"]) assert.match(logOf(page), /was rolled back by bob/);
    assert.equal(await served(), "6\n");
  });

  it("sends each receiver only its own alerts", async () => {
    const { host } = cluster.first;
    const main = new URL("../support/programs/webhook-receiver-main.js", import.meta.url);
    const listen = async (file: string, port: number) => {
      const args = [fileURLToPath(main), host.ip, `${port}`, "/hook"];
      const receiver = host.spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
      receivers.push(receiver);
      const messages: string[] = [];
      createInterface(must(receiver.stdout, "its output")).on("line", (line) =>
        messages.push(line),
      );
      await until("the receiver", 30_000, () => messages.pop());
      await team.alice.run(`echo http://${host.ip}:${port}/hook >${file}`);
      return (pattern = /./) => messages.filter((message) => pattern.test(message));
    };
    const [onCall, chat] = [await listen("on-call.url", 8098), await listen("chat.url", 8099)];
    assert.match(
      await team.alice.run(commandsOf("Send alerts to whom they concern")),
      /on-call +shop, and the hosts +critical/,
    );
    for (const name of ["on-call", "developers"])
      await team.alice.run(`skep swarm webhook set -r ${name} --after 1s`);
    const crash = (service: string) =>
      team.alice.run(
        `skep service update -d --restart-delay 100ms --update-failure-action continue --update-order stop-first --args false ${service}`,
      );
    await crash("staging_web");
    await until("staging's alert", 120_000, () => chat(/PROBLEM: service staging_web/)[0]);
    await crash("shop_web");
    await until("production's alert", 120_000, () => onCall(/PROBLEM: service shop_web/)[0]);
    assert.deepEqual([onCall(/staging/), chat(/shop/)], [[], []]);
  });
});
