import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import type { AuditEntry } from "../../../src/rest/access/audit.ts";
import { runAsClient, startSshd } from "../../support/cluster/remote-access.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const accessFile = "alice: admin\nbob: read\nci: deploy=shop\ndana: deploy=blog\n";
const compose = `
version: "3.8"
services:
  web:
    image: skep-test
    command: sh -c 'cat /run/secrets/key; exec sleep 600'
    stop_signal: SIGKILL
    ports: ["80"]
    volumes: ["web_data:/data"]
    secrets: [key]
    configs: [page]
volumes: { web_data: {} }
secrets: { key: { file: key.txt } }
configs: { page: { file: key.txt } }`;
const tls = (user: string) =>
  `export DOCKER_HOST=$TCP DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=${user}`;
/** The key's forced command names dana. */
const ssh = "export DOCKER_HOST=$SSH";

describe("roles with real clients", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let laptop: TestHost;
  let daemon: TestDaemon;

  before(async () => {
    network = await createHosts(2);
    const server = must(network.hosts[0], "the server");
    laptop = must(network.hosts[1], "the client");
    mkdirSync(laptop.stateDir, { recursive: true });
    const files = {
      access: accessFile,
      "c.yml": compose,
      "key.txt": "hunter2\n",
      "image.tar": await buildTestImage(),
    };
    for (const [name, content] of Object.entries(files))
      writeFileSync(at(name), content, { mode: 0o600 });
    daemon = new TestDaemon(server, "skepd", [
      ...["-H", `tcp://${server.ip}:2376`, "--tlsverify", `--tlscacert=${at("tls/ca.pem")}`],
      ...[`--tlscert=${at("tls/server.pem")}`, `--tlskey=${at("tls/server-key.pem")}`],
      ...[`--access-file=${at("access")}`, `--audit-log=${at("audit")}`],
    ]);
    await succeeds(
      `skep access server-cert --dir tls ${server.ip}`,
      ...["alice", "bob", "ci"].map((user) => `skep access client-cert --dir tls ${user}`),
    );
    await Promise.all([daemon.start(), startSshd(daemon, laptop.stateDir, "dana")]);
    await succeeds(
      tls("alice"),
      "skep load -i image.tar",
      `skep swarm init --advertise-addr ${server.ip}`,
    );
  });

  after(() => network?.destroy());

  for (const [cli, login, stack] of [
    ["docker", tls("ci"), "shop"],
    ["skep", ssh, "blog"],
  ] as const) {
    it(`lets a deployer manage a stack with ${cli}`, async () => {
      const [deploy, web] = [`${cli} stack deploy -c c.yml ${stack}`, `${stack}_web`];
      assert.match(await sh(login, `skep stack deploy --dry-run -c c.yml ${stack}`), /1 new task/);
      await succeeds(login, deploy, deploy);
      await until("the task's log", 90_000, async () =>
        (await sh(login, `${cli} service logs ${web}`)).includes("hunter2"),
      );
      await succeeds(
        login,
        `${cli} stack ps ${stack}`,
        `${cli} service scale -d ${web}=0`,
        `${cli} service update -d --env-add PASSWORD=hunter2 ${web}`,
        `${cli} service rollback -d ${web}`,
      );
      assert.match(
        await sh(login, `${cli} service update -d --mount-add type=bind,src=$HOME,dst=/h ${web}`),
        /lacks the right "admin", which is needed to use a bind mount/,
      );
    });
  }

  it("lets a deployer build and deploy a project from another machine", async () => {
    const build = (image: string) =>
      `services: { app: { ${image}build: { context: empty, dockerfile_inline: "FROM skep-test\\nRUN echo built" }, deploy: { replicas: 0 } } }`;
    mkdirSync(at("empty"));
    writeFileSync(at("own.yml"), build(""));
    writeFileSync(at("foreign.yml"), build("image: skep-test, "));
    assert.match(
      await succeeds(tls("ci"), "skep deploy -f own.yml -p shop"),
      /shop-app \| built.*is serving/s,
    );
    assert.match(
      await sh(tls("ci"), "skep deploy -f foreign.yml -p shop"),
      /needed to build the image skep-test/,
    );
  });

  it("keeps a stack's build from other deployers, also as a base image", async () => {
    writeFileSync(at("Dockerfile"), "FROM shop-app");
    writeFileSync(at("run.yml"), "services: { a: { image: shop-app, deploy: { replicas: 0 } } }");
    for (const command of [
      "skep build -t blog-a -f Dockerfile empty",
      "skep deploy -f run.yml -p blog",
    ])
      assert.match(await sh(ssh, command), /the right "deploy=shop".*exit 1$/s);
  });

  it("runs a stack's own build for an inactive profile, and not another's with that tag", async () => {
    const tool = `{ image: tool, profiles: [tools], build: { context: empty, dockerfile_inline: "FROM skep-test\\nRUN echo $COMPOSE_PROJECT_NAME" }, deploy: { replicas: 0 } }`;
    writeFileSync(
      at("tools.yml"),
      `services: { tool: ${tool}, user: { image: tool, deploy: { replicas: 0 } } }`,
    );
    const deploy = (stack: string) => `skep deploy -f tools.yml -p ${stack}`;
    await succeeds(tls("alice"), `${deploy("one")} --profile tools`);
    assert.match(await sh(tls("alice"), deploy("two")), /has not built the image tool yet/);
    await succeeds(tls("alice"), `${deploy("two")} --profile tools`);
    assert.match(await succeeds(tls("alice"), deploy("one")), /No changes/);
    await succeeds(tls("alice"), "skep stack rm one two");
  });

  it("lets no deployer drop an administrator's bind mount, or send an administrator's file", async () => {
    const write = (more: string) =>
      writeFileSync(
        at("kept/compose.yaml"),
        `services: { kept: { image: skep-test, ${more}, deploy: { replicas: 0 } } }`,
      );
    const deploy = "skep deploy -f kept/compose.yaml -p shop kept";
    mkdirSync(at("kept"));
    write("volumes: [/etc:/host:ro]");
    await succeeds(tls("alice"), `${deploy} --yes`);
    write("command: changed");
    assert.match(await sh(tls("ci"), `${deploy} --yes`), /"admin".* take the mount at \/host away/);
    write('env_file: ["$SETTINGS"]');
    await succeeds(tls("ci"), "skep env set --no-deploy -p shop SETTINGS=../key.txt");
    assert.match(await sh(tls("alice"), deploy), /which is outside the project/);
    await succeeds(
      tls("ci"),
      "skep service rm shop_kept",
      "skep env unset --no-deploy -p shop SETTINGS",
    );
  });

  it("shows a reader no value of a private .env, in output that both CLIs can print", async () => {
    mkdirSync(at("private"));
    writeFileSync(
      at("private/compose.yaml"),
      `services: { app: { image: skep-test, command: [sh, -c, "sleep 600 # $PW"], stop_signal: SIGKILL, env_file: [.env],
        labels: { a: $PW }, dns: [127.0.0.1], healthcheck: { test: "echo $PW", interval: 1s }, volumes: ["data:/d"] } }
volumes: { data: { driver_opts: { type: tmpfs, device: $PW } } }`,
    );
    for (const value of ["planted-former", "planted-live"]) {
      writeFileSync(at("private/.env"), `PW=${value}`);
      await succeeds(tls("alice"), "skep deploy --yes -f private/compose.yaml -p private");
    }
    const container = "$(docker ps -q -f name=private_app)";
    const commands = ["docker", "skep"].flatMap((cli) =>
      [
        ...["service inspect", "service inspect --pretty", "service ps --no-trunc"].map(
          (verb) => `${verb} private_app`,
        ),
        ...[`inspect ${container}`, "volume inspect private_data", "events --since 1h --until 0s"],
      ].map((command) => `${cli} ${command}`),
    );
    const others = [
      `docker top ${container}`,
      "docker ps --no-trunc",
      "skep stack history private 1",
    ];
    const seen = await succeeds(tls("bob"), ...commands, ...others);
    assert.match(seen, /PW=\(hidden\)/);
    assert.doesNotMatch(seen, /planted/);
    await succeeds(tls("alice"), "skep stack rm private");
  });

  it("lets a deployer mount the files and folders of a project, but no path of a node", async () => {
    const text = `services: { files: { image: skep-test, command: [sleep, "600"], stop_signal: SIGKILL, volumes: [./big:/big:ro, ./data:/data] } }`;
    const deploy = "skep deploy --resolve-image never -f files.yml -p shop";
    writeFileSync(at("big"), "x".repeat(100_000));
    writeFileSync(at("files.yml"), text);
    assert.match(
      await succeeds(
        tls("ci"),
        deploy,
        deploy,
        "skep service run --no-interactive shop_files wc -c /big",
      ),
      /Sending \.\/big.*is serving.*No changes.*100000 \/big/s,
    );
    writeFileSync(at("files.yml"), `${text}\nx-skep-mounts: { ./big: bind }`);
    assert.match(await sh(tls("ci"), deploy), /lacks the right "admin"/);
    await succeeds(tls("ci"), "skep service rm shop_files");
    const upload = `curl -sS --noproxy '*' --cacert ci/ca.pem --cert ci/cert.pem --key ci/key.pem --data-binary @big https://${daemon.host.ip}:2376/stacks`;
    assert.match(await sh(`${upload}/blog/files?size=100000`), /deploy=blog/);
    for (const size of [50, 200_000])
      assert.match(await sh(`${upload}/shop/files?size=${size}`), /does not have \d+ bytes/);
  });

  it("keeps deployers apart", async () => {
    assert.match(await sh(ssh, "docker stack rm shop"), /dana lacks the right.*"deploy=shop"/s);
    assert.match(
      await sh(tls("ci"), "docker service update -d --secret-add blog_key shop_web"),
      /ci lacks the right "secret=blog_key"/,
    );
    assert.doesNotMatch(await succeeds(tls("ci"), "docker node ps"), /blog/);
  });

  it("lets a reader look, but not change or join", async () => {
    const seen = await succeeds(
      tls("bob"),
      "skep access whoami",
      "docker stack ls",
      "docker info -f '{{json .}}'",
    );
    assert.match(seen, /bob \(tls\): read.*blog.*shop/s);
    assert.doesNotMatch(seen, /SWMTKN/);
    for (const command of ["swarm join-token manager", "service scale -d shop_web=3"]) {
      assert.match(await sh(tls("bob"), `docker ${command}`), /bob lacks the right/);
    }
  });

  it("gives a connection no second user", async () => {
    for (const login of [ssh, tls("bob")]) {
      assert.match(
        await sh(login, "skep system dial-stdio --user alice"),
        /does not accept --user/,
      );
    }
  });

  it("lets deployers remove their stacks", async () => {
    await until(
      "the end of the tasks",
      90_000,
      async () => JSON.stringify((await daemon.api("GET", "/containers/json")).body) === "[]",
    );
    await succeeds(tls("ci"), "docker stack rm shop");
    await succeeds(ssh, "skep stack rm blog");
    assert.deepEqual((await daemon.api("GET", "/secrets")).body, []);
  });

  it("takes access away without a restart, also from an open stream", async () => {
    writeFileSync(at("events"), "");
    const following = sh(tls("bob"), "docker events --since 1h >events");
    await until("the first events", 60_000, async () => readFileSync(at("events")).length > 0);
    writeFileSync(at("access"), "alice: admin");
    await following;
    assert.match(await sh(tls("bob"), "docker ps"), /does not list this name/);
    writeFileSync(at("access"), "alice admin");
    assert.match(await sh(tls("alice"), "skep ps"), /access:1: write a name, a colon/);
    assert.equal((await daemon.api("GET", "/swarm")).status, 200);
  });

  // Effect of dockerd: access-file, audit-log
  it("has recorded who did what from where, and no secrets", () => {
    const text = readFileSync(at("audit"), "utf8");
    assert.doesNotMatch(text, /hunter2|aHVudGVy|SWMTKN/);
    const lines = text
      .trim()
      .split("\n")
      .map((line) => {
        const { user, via, from, action, name = "-", outcome }: AuditEntry = JSON.parse(line);
        return [user, via, from, action.replace(/\w{25}/, "ID"), name, outcome].join(" ");
      });
    for (const want of [
      `ci tls ${laptop.ip} POST /services/create shop_web done`,
      `ci tls ${laptop.ip} DELETE /secrets/ID shop_key done`,
      `dana ssh ${laptop.ip} DELETE /stacks/blog/objects - done`,
      `bob tls ${laptop.ip} POST /services/ID/update shop_web refused`,
      "uid=0 socket local GET /swarm - done",
    ])
      assert.ok(lines.includes(want), `${want} is not in:\n${lines.join("\n")}`);
  });

  function at(name: string): string {
    return join(laptop.stateDir, name);
  }

  function sh(...commands: string[]): Promise<string> {
    return runAsClient(laptop, daemon, commands.join(" && "));
  }

  async function succeeds(...commands: string[]): Promise<string> {
    const output = await sh(...commands);
    assert.match(output, /exit 0$/);
    return output;
  }
});
