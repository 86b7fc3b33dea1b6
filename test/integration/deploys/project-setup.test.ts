import assert from "node:assert/strict";
import { skep, sorted, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject, serveCommand } from "../../support/projects/deploy-project.ts";

const deploy = "deploy --resolve-image never";
const run = "service run --rm --no-interactive --resolve-image never";
const quickly = "deploy: { update_config: { monitor: 1s } }";

const withSetup = (helper = "") => `
services:
  db: { image: skep-test, command: ${serveCommand}, volumes: ["data:/www"], ${quickly} }
  web:
    image: skep-test
    command: ${serveCommand}
    depends_on: [db]
    volumes: ["data:/www"]
    ${quickly}
  ${helper}
volumes: { data: }
`;

// It answers every question with the address 192.0.2.7.
const nameServer = `
  const socket = require("dgram").createSocket("udp4").on("message", (query, peer) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const record = [192, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 192, 0, 2, 7];
    const head = [query[0], query[1], 129, 128, 0, 1, 0, 1, 0, 0, 0, 0];
    socket.send(Buffer.from([...head, ...question, ...record]), peer.port, peer.address);
  }).bind(53);`;

const withNameServer = `
services:
  resolver:
    image: skep-test
    command: ${JSON.stringify(["busybox", "chroot", "/host", process.execPath, "-e", nameServer])}
    volumes: ["/:/host:ro"]
    stop_signal: SIGKILL
    healthcheck: { test: "nslookup -type=a any.test 127.0.0.1", interval: 1s, start_period: 1m, start_interval: 1s }
    networks: { default: { ipv4_address: 192.168.203.254 } }
    ${quickly}
  smtp: { image: skep-test, command: ${serveCommand}, dns: [192.168.203.254], ${quickly} }
networks:
  default:
    enable_ipv6: false
    ipam: { config: [{ subnet: 192.168.203.0/24 }, { subnet: "fd4d:6169::/64" }] }
`;

describe("projects that are set up as their makers describe it", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let app: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    app = new DeployProject(cluster.first, "app", { "compose.yaml": withSetup() });
  });
  after(async () => await cluster?.destroy());

  const names = async () => sorted(Object.keys(await app.images()));

  it("runs a service before the first deploy, after the services that it depends on", async () => {
    assert.equal(await app.skep(`${run} --no-deps web cp /etc/hostname /www/prepared`), "");
    assert.deepEqual(await names(), []);
    const { stdout, stderr, exitCode } = await app.run(`${run} web wget -qO- http://db/prepared`);
    assert.equal(exitCode, 0, stderr);
    assert.match(stderr, /Deploying its dependencies first: db/);
    assert.deepEqual(await names(), ["app_db"]);
    await app.skep(deploy);
    assert.equal(await app.skep("service exec web cat /www/prepared"), stdout);
  });

  it("runs a service of a further file, and changes nothing that is deployed", async () => {
    app.write({
      "inits.yaml":
        "services: { manage: { image: skep-test, entrypoint: echo manage, depends_on: [db] } }",
    });
    assert.equal(
      await app.skep(`${run} --file compose.yaml --file inits.yaml manage migrate`),
      "manage migrate\n",
    );
    assert.match(await app.skep(deploy), /No changes: release 2/);
    assert.match(await app.skep(`${run} nobody true`, 125), /nobody.* not found/);
  });

  it("says what a helper that ends with 0 needs, without waiting for the database", async () => {
    const helper = (more: string) => withSetup(`base: { build: ., ${quickly}, ${more} }`);
    const chat = new DeployProject(cluster.first, "chat", {
      "compose.yaml": helper(""),
      Dockerfile: 'FROM skep-test\nCMD ["true"]',
    });
    const output = await chat.skep(deploy, 1);
    assert.match(
      output,
      /chat_base failed: .*exit code 0; if it is meant to end, give it restart: "no"/,
    );
    assert.doesNotMatch(output, /set themselves up/);
    chat.write({ "compose.yaml": helper('restart: "no"') });
    await chat.skep(deploy);
  });

  it("asks the service whose fixed address is in dns, on a network with an unused IPv6 subnet", async () => {
    await new DeployProject(cluster.first, "mail", { "compose.yaml": withNameServer }).skep(deploy);
    const lookup = ["nslookup", "-type=a", "mx.outside.test."];
    assert.match(
      await skep(cluster.first, "service", "exec", "mail_smtp", ...lookup),
      /192\.0\.2\.7/,
    );
  });
});
