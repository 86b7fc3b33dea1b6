import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { SecretJson } from "../../../src/api/wire/secret.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, projectRoot } from "../../support/cluster/test-daemon.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const compose = (top: string) => `
name: shop
services:
  app:
    build: ${top}
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    environment: { PUID: "1000", SIGNUPS: "on", MODE: "\${MODE:-plain}" }
    secrets: [token]
    volumes: [${top}/conf:/conf:ro, ${top}/htpasswd:/htpasswd:ro, ${top}/data:/data]
    deploy: { update_config: { monitor: 100ms } }
secrets: { token: { file: ${top}/token.key } }
`;
const commit = "git add -A; git -c user.name=t -c user.email=t@example.com commit -qm edit";

// Each case continues with the stack that the previous one left.
describe("deploys from several checkouts", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let ann: DeployProject;
  let bob: DeployProject;
  let ci: DeployProject;
  const sh = ({ folder: cwd }: DeployProject, script: string) =>
    runCommand("sh", ["-ec", script], { cwd });
  const inside = (script: string) =>
    skep(cluster.first, "service", "exec", "shop_app", "sh", "-c", script);

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [{}] });
    await cluster.heartbeatEvery("60s");
    ann = new DeployProject(cluster.first, "ann", {
      "compose.yaml": compose("."),
      dockerfile: "FROM skep-test\nCOPY . /app\nCOPY src/.env /env\n",
      ".dockerignore": "compose.yaml\ndeploy\nconf\n*.key\nhtpasswd\n",
      ".gitignore": "*.key\nhtpasswd\n.env\nnode_modules/\n",
      "conf/large": "x".repeat(100_000),
      "conf/tls/site.key": "a",
      htpasswd: "b",
      "token.key": "c",
      "src/.env": "d",
      "src/main": "1",
      "node_modules/large": "x".repeat(1_000_000),
    });
    await sh(ann, `git init -q; ${commit}; umask 077; git clone -q . ../bob`);
    await sh(ann, 'umask 002; git clone -q --depth 1 "file://$PWD" ../ci');
    bob = new DeployProject(cluster.first, "bob", {});
    ci = new DeployProject(cluster.first, "ci", {});
    await ann.skep("deploy");
  });
  after(async () => await cluster?.destroy());

  it("finds no changes in a fresh clone, and names what it keeps", async () => {
    const output = await ci.skep("deploy");
    for (const text of [
      /No changes/,
      /--drop-file \.\/conf\/tls\/site.key/,
      /htpasswd: keeps/,
      /shop_token: keeps/,
      /keeps \.\/src\/\.env/,
    ])
      assert.match(output, text);
  });

  it("returns neither ordinary secrets nor the files of another stack", async () => {
    const secrets = await getJson<SecretJson[]>(cluster.first, "/secrets");
    for (const [stack, name, status] of [
      ["shop", "shop_token", 404],
      ["other", "shop_conf", 404],
    ] as const) {
      const { ID } = secrets.find(({ Spec }) => Spec.Name.startsWith(name)) ?? assert.fail(name);
      const answer = await cluster.first.api("POST", `/stacks/${stack}/files/read`, { ID });
      assert.equal(answer.status, status);
    }
  });

  it("keeps the private files when such a clone changes the others", async () => {
    await sh(bob, `umask 077; echo new > conf/new; printf 2 > src/main; ${commit}`);
    assert.doesNotMatch(await bob.skep("deploy"), /this deploy/);
    assert.equal(
      await inside(
        "cat /conf/tls/site.key /htpasswd /run/secrets/token /env /app/src/main; stat -c ' %a:%u' /conf/new /app/src/main /data",
      ),
      "abcd2 644:1000\n 644:0\n 755:1000\n",
    );
    await sh(ann, "git pull -q ../bob");
    assert.match(await ann.skep("deploy"), /No changes/);
  });

  it("gives a preview by the guide's command only the private files that it names", async () => {
    const guide = readFileSync(join(projectRoot, "docs/guides/team.md"), "utf8");
    const [store = "", deploy = "", remove = ""] =
      guide.match(/(?<=^skep )(env|deploy|stack) .*shop-pr.*/gm) ?? [];
    const run = (line: string) =>
      tryCommand(
        "env",
        ["CI=", binaries.skep, "-H", `unix://${cluster.first.socket}`, ...line.split(" ")],
        { cwd: ann.folder, timeoutMs: 240_000 },
      );
    ann.write({ "previews.env": "MODE=test", "src/other.key": "e" });
    await ann.skep(store);
    assert.match(
      (await run(deploy)).stderr,
      /--with-file \.\/token.key sends it.*there is no file/s,
    );
    const { exitCode, stderr } = await run(
      `${deploy} --with-file token.key --with-file src/.env --with-file htpasswd`,
    );
    assert.equal(exitCode, 0, stderr);
    const script = "echo $MODE; cat /run/secrets/token /env; find /conf /app -name '*.key'";
    assert.equal(
      await skep(cluster.first, "service", "exec", "shop-pr-7_app", "sh", "-c", script),
      "test\ncd",
    );
    await ann.skep(remove);
    await sh(ann, "rm previews.env src/other.key");
  });

  // Effect of compose: x-skep-on-undo
  it("refuses to undo a commit, a change by hand and private files", async () => {
    await ann.skep("service update --env-add SIGNUPS=off shop_app");
    ci.write({
      "compose.yaml": `${compose(".")}x-skep-on-undo: refuse`,
      ...{ "conf/tls/site.key": "mine", htpasswd: "mine", "token.key": "mine", "src/.env": "mine" },
    });
    const output = await ci.skep("deploy", 1);
    assert.match(output, /undoes the newer commit \w{8}, which root@.* release 2/);
    assert.match(output, /root@.* changed by hand .*shop_app: environment\.SIGNUPS$/m);
    assert.equal(output.match(/replaces the private .*\/ann;/g)?.length, 4, output);
  });

  it("asks in a terminal, and shows the change by hand in the history", async () => {
    const line = `${binaries.skep} -H unix://${cluster.first.socket} deploy`;
    const options = { cwd: bob.folder, input: "n\n", timeout: 120_000 };
    assert.match(
      String(spawnSync("script", ["-qec", line, "/dev/null"], options).stdout),
      /Deploy anyway\?/,
    );
    assert.match(
      await bob.skep("stack history"),
      /^RELEASE.*\n +by hand .*root@.*environment\.SIGNUPS\n2 /,
    );
  });

  it("warns a script, removes what it names, and keeps the volume when the file moves", async () => {
    await ann.skep("env set MODE=festive");
    await inside("printf order > /data/orders");
    bob.write({ "deploy/compose.yaml": compose("..") });
    await sh(bob, `rm compose.yaml; ${commit}`);
    const deploy = "deploy -f deploy/compose.yaml";
    assert.match(await bob.skep(`${deploy} --drop-file ../conf/tls`), /changed by hand/);
    assert.equal(await inside("cat /data/orders /htpasswd /env; ls /conf"), "orderbdlarge\nnew\n");
    assert.match(await bob.skep(deploy), /No changes/);
    assert.match(await bob.skep("stack diff shop 2", 2), /by hand after release 2, by root@/);
  });

  it("removes an ignored file that its sender deletes, and no file that a checkout merely lacks", async () => {
    const site = new DeployProject(cluster.first, "site", {
      "compose.yaml": `services:
  app:
    build: .
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    volumes: [./www:/www:ro, ./www/tls.key:/www/tls.key:ro, ./data:/data]
    deploy: { update_config: { monitor: 100ms } }`,
      dockerfile: "FROM skep-test\nCOPY src /src\n",
      ".gitignore": "*.sql\n*.key\n",
      ...{ "www/index": "1", "data/index": "1", "src/index": "1", "www/tls.key": "k" },
      ...{ "www/dump.sql": "w", "data/dump.sql": "d", "src/dump.sql": "s" },
      ...{ "www/other.sql": "o", "data/edited.sql": "e" },
    });
    const env = ["CI=", binaries.skep, "-H", `unix://${cluster.first.socket}`];
    const deploy = async () =>
      (await runCommand("env", [...env, "deploy"], { cwd: site.folder, timeoutMs: 240_000 }))
        .stdout;
    const exec = (script: string) =>
      skep(cluster.first, "service", "exec", "site_app", "sh", "-c", script);
    const served = () => exec("cat /www/tls.key /www/*.sql /data/*.sql; find /src -name '*.sql'");
    await sh(site, `git init -q; ${commit}`);
    await deploy();
    await exec("printf t > /data/edited.sql");
    await sh(
      site,
      'test -z "$(git status --porcelain)"; rm */dump.sql data/edited.sql www/tls.key',
    );
    const output = await deploy();
    assert.match(output, /mount \.\/www: removes \.\/www\/dump.sql, which this checkout sent/);
    assert.match(output, /mount \.\/data: removes \.\/data\/dump.sql/);
    assert.match(output, /builds no longer get \.\/src\/dump.sql/);
    assert.equal(await served(), "kot");
    await sh(site, "git clean -qfdx");
    assert.match(await deploy(), /keeps \.\/www\/other.sql.*No changes/s);
    await site.skep("rollback");
    assert.equal(await served(), "kwodt/src/dump.sql\n");
  });

  it("keeps a rotated secret and config from every deploy, until the printed command applies the file", async () => {
    const office = new DeployProject(cluster.first, "office", {
      "compose.yaml": `services:
  app:
    image: skep-test
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    secrets: [users]
    configs: [motd]
    deploy: { update_config: { monitor: 100ms } }
secrets: { users: { file: ./users.key } }
configs: { motd: { file: ./motd } }`,
      ...{ ".gitignore": "*.key", "users.key": "ann eve;", "new.key": "ann;", motd: "hello" },
    });
    const running = () =>
      skep(cluster.first, "service", "exec", "office_app", "cat", "/run/secrets/users", "/motd");
    await sh(office, `git init -q; ${commit}`);
    await office.skep("deploy --resolve-image never");
    await office.skep("secret update office_users new.key");
    await office.skep("config update office_motd new.key");
    const output = await office.skep("deploy --resolve-image never");
    assert.doesNotMatch(output, /by hand/);
    await sh(
      office,
      `CI=true ${binaries.skep} -H unix://${cluster.first.socket} deploy --resolve-image never`,
    );
    const asDocker = "--resolve-image never -c compose.yaml office";
    assert.match(
      await office.skep(`stack diff ${asDocker}`),
      /Kept config office_motd.*no changes/s,
    );
    assert.match(await office.skep(`stack deploy ${asDocker}`), /Kept secret .*Kept config /s);
    assert.equal(await running(), "ann;ann;");
    const [, command = ""] = /^Kept secret office_users, .*`skep (.*)`/m.exec(output) ?? [];
    await office.skep(command);
    assert.equal(await running(), "ann eve;ann;");
    for (const verb of ["rollback", "resume"])
      assert.match(
        await office.skep(`service ${verb} office_app --if-revision 1`, 1),
        /is at revision \d, not 1/,
      );
  });

  it("gives a preview in CI neither an ignored file nor production's volume", async () => {
    const wiki = new DeployProject(cluster.first, "wiki", {
      "compose.yaml": `services:
  app: { image: skep-test, environment: ["PW=\${PW:-none}"], volumes: [pages:/pages], deploy: { replicas: 0 } }
volumes: { pages: { external: true } }`,
      ...{ ".env": "PW=live", ".gitignore": ".env" },
    });
    await sh(wiki, `git init -q; ${commit}`);
    await wiki.skep("volume create pages");
    await wiki.skep("deploy --resolve-image never");
    const line = `CI=true ${binaries.skep} -H unix://${cluster.first.socket} deploy --resolve-image never -p wiki-pr --expires 1h`;
    await assert.rejects(sh(wiki, line), /write to volume pages, which stack wiki uses/);
    await sh(wiki, `${line} --accept share:pages`);
    assert.match(await wiki.skep("service inspect wiki-pr_app"), /"PW=none"/);
  });

  it("refuses to change a name that the project and an object outside it both have", async () => {
    await ann.skep("service create -d --name app --replicas 0 --no-resolve-image skep-test");
    assert.match(await ann.skep("service rm app", 1), /app is ambiguous.*write shop_app/);
    await runCommand(
      binaries.skep,
      ["-H", `unix://${cluster.first.socket}`, "service", "rm", "app"],
      { cwd: "/" },
    );
    assert.match(await ann.skep("service inspect app"), /"Name": "shop_app"/);
    await ann.skep("volume create data");
    await until("the cluster lists the volume", 60_000, async () =>
      /^data$/m.test(await ann.skep("volume ls --cluster -q")),
    );
    for (const line of ["rm data", "rm --cluster data", "restore data", "cp compose.yaml data:/"])
      assert.match(await ann.skep(`volume ${line}`, 1), /data is ambiguous.*write shop_data/);
  });

  it("refuses a commit whose revert was deployed first, although that changed nothing", async () => {
    const file = (mode: string) => ({
      "compose.yaml": `x-skep-on-undo: refuse
services: { app: { image: skep-test, environment: [MODE=${mode}], deploy: { replicas: 0 } } }`,
    });
    const blog = new DeployProject(cluster.first, "blog", file("good"));
    const deploy = "deploy --resolve-image never";
    await sh(blog, `git init -q; ${commit}`);
    await blog.skep(deploy);
    for (const mode of ["bad", "good"]) {
      blog.write(file(mode));
      await sh(blog, commit);
    }
    assert.match(await blog.skep(deploy), /No changes/);
    await sh(blog, "git checkout -q HEAD^");
    assert.match(await blog.skep(deploy, 1), /undoes the newer commits .* release 1 as it is/);
    await sh(blog, "git checkout -q -");
    blog.write(file("edited"));
    assert.match(await blog.skep(deploy), /Release 2/);
  });
});
