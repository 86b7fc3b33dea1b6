import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { must } from "../../../src/base/assert.ts";
import { writeApiCertificates } from "../../support/cluster/remote-access.ts";
import { RemoteLaptop } from "../../support/cluster/remote-laptop.ts";
import { nodeIdOf, skep, swarmInfo, TestCluster } from "../../support/cluster/test-cluster.ts";
import { followInvitation, startUserSshd } from "../../support/cluster/user-logins.ts";
import { tempFolder } from "../../support/folders.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;
const printFeed = fileURLToPath(
  new URL("../../support/console/print-feed-main.js", import.meta.url),
);

// Each case continues with what the one before has left.
describe("a context that names a cluster", function () {
  this.timeout(300_000);
  const tls = tempFolder("tls");
  let cluster: TestCluster;
  let laptop: RemoteLaptop;
  const manager = (number: number) => must(cluster.managers[number - 1], "the manager");
  const url = (number: number) => `ssh://root@${manager(number).host.ip}`;
  const appears = (file: string, want: RegExp) => {
    const path = laptop.path(file);
    return until(
      `${want} in ${file}`,
      waitMs,
      () => existsSync(path) && want.test(readFileSync(path, "utf8")),
    );
  };
  async function assertRefused(script: string, want: RegExp): Promise<void> {
    const { exitCode, stderr } = await laptop.sh(script);
    assert.match(stderr, want);
    assert.notEqual(exitCode, 0);
  }

  before(async () => {
    writeApiCertificates(tls, "10.77.0.1,IP:10.77.0.2,IP:10.77.0.3");
    const files = [
      `--tlscacert=${tls}/ca.pem`,
      `--tlscert=${tls}/server/cert.pem`,
      `--tlskey=${tls}/server/key.pem`,
    ];
    const daemonArgs = ["-H", "tcp://0.0.0.0:2376", "--tlsverify", ...files];
    cluster = await TestCluster.create({ managers: 3, images: [{}], daemonArgs });
    laptop = new RemoteLaptop(await cluster.network.addHost());
    await Promise.all(cluster.managers.map((daemon) => laptop.getAccess(daemon)));
    // As version 0.4.0 has written it.
    const contexts = { current: "shop", known: { shop: { host: url(1), description: "" } } };
    await laptop.run(`mkdir .skep; echo '${JSON.stringify(contexts)}' >.skep/contexts.json`);
  });

  after(() => cluster?.destroy());

  it("learns the managers at its next use, and says that it overrides DOCKER_HOST", async () => {
    const label = `skep.ssh=${url(3)}:22`;
    await skep(manager(1), "node", "update", "--label-add", label, await nodeIdOf(manager(3)));
    const { stderr } = await laptop.sh("SKEP_QUIET_CONTEXT= skep node ls");
    assert.match(stderr, /^Note: context shop is used, and DOCKER_HOST/);
    const shown = await laptop.run("skep context inspect shop; cp -r .skep stale");
    const id = must((await swarmInfo(manager(1))).Cluster, "the cluster").ID;
    for (const text of [id, url(2), `${url(3)}:22`]) assert.ok(shown.includes(text), shown);
  });

  it("learns them by TLS, and for a user who may only deploy", async () => {
    const { ip } = manager(1).host;
    await Promise.all(cluster.managers.map((daemon) => startUserSshd(daemon, { port: 2222 })));
    const printed = await laptop.run("skep user add ci --key .ssh/id_ed25519.pub deploy=shop");
    followInvitation(laptop.host.stateDir, printed);
    await assertRefused(
      `DOCKER_CERT_PATH=${tls}/good skep -H tcp://${ip}:2376 --tlsverify node ls`,
      /good is no user of the swarm.*skep user add good RIGHT/s,
    );
    await laptop.run("skep user add good admin");
    await laptop.run(`skep context create ci --host ssh://skep-user@${ip}:2222
      cd ${tls}/good; skep context create tls --docker host=tcp://${ip}:2376,ca=ca.pem,cert=cert.pem,key=key.pem`);
    for (const name of ["ci", "tls"]) {
      const shown = await laptop.run(`skep -c ${name} service ls; skep context inspect ${name}`);
      assert.ok(shown.includes(manager(2).host.ip), shown);
    }
  });

  it("lets a deploy and the console go on past a host that falls silent, where a stream ends with a message", async () => {
    const app = {
      image: "skep-test",
      command: ["sh", "-c", "echo hello; exec sleep 1000"],
      healthcheck: { test: "test -e /dev/go", interval: "1s", start_period: "5m" },
      deploy: { placement: { constraints: [`node.id==${await nodeIdOf(manager(2))}`] } },
    };
    writeFileSync(laptop.path("compose.yaml"), JSON.stringify({ services: { app } }));
    const deploying = laptop.sh("skep deploy -p shop --resolve-image never >deploy.out");
    await appears("deploy.out", /Deploying release 1/);
    const containers = () => cluster.containersOf("shop_app", [manager(2)]);
    await until("the container", waitMs, async () => (await containers()).length > 0);
    const following = laptop.sh(`skep -H ${url(1)} service logs -f shop_app >logs.out`);
    await appears("logs.out", /hello/);
    await laptop.run("skep dashboard --no-open >console.out 2>&1 & echo $! >console.pid");
    await appears("console.out", /#key=/);
    await laptop.run(`node ${printFeed} "$(grep -om1 'http:.*' console.out)" >feed.out 2>&1 &`);
    await appears("feed.out", /"name":"h1"/);
    await manager(1).host.partition();
    await skep(manager(2), "exec", must((await containers())[0], "it").id, "touch", "/dev/go");
    const [deploy, logs] = await Promise.all([deploying, following]);
    assert.equal(deploy.exitCode, 0, deploy.stderr);
    assert.match(deploy.stderr, /using ssh:.* instead/);
    assert.match(logs.stderr, /the connection to the Skep daemon at .* ended/);
    assert.equal(logs.exitCode, 1);
    await appears("feed.out", /"name":"h[23]"/);
    await laptop.run("kill $(cat console.pid)");
  });

  it("serves CI from a list of hosts, without a home", async () => {
    const settings = `HOME=/nonexistent SKEP_HOST=${[1, 2, 3].map(url)}`;
    assert.equal(await laptop.run(`${settings} skep stack history shop | grep -c serving`), "1\n");
  });

  it("fails over by TLS, and with that user's own account", async () => {
    const asking = ["ci", "tls"].map((name) => laptop.run(`skep -c ${name} access whoami`));
    assert.deepEqual(await Promise.all(asking), ["ci (ssh): deploy=shop\n", "good (tls): admin\n"]);
  });

  it("founds no swarm on the first host when that is empty again", async () => {
    await skep(manager(1), "swarm", "leave", "--force");
    await manager(1).host.heal();
    await assertRefused("skep swarm init", /names the swarm .* no other one is founded/);
    await assertRefused("skep swarm restore old.backup", /still works at/);
  });

  it("changes nothing at an address that now belongs to another swarm", async () => {
    await skep(manager(1), "swarm", "init", "--advertise-addr", manager(1).host.ip);
    const { stderr } = await laptop.sh("echo 1 | SKEP_CONFIG=stale skep config create note -");
    assert.match(stderr, /using ssh:.* instead/);
    assert.match(await skep(manager(2), "config", "ls"), /note/);
    assert.doesNotMatch(await skep(manager(1), "config", "ls"), /note/);
    await assertRefused("skep swarm leave --force", /acts on one host.*another swarm/s);
    await assertRefused("skep swarm reconnect --advertise-addr eth0", /acts on one host/);
  });

  it("uses no manager whose host key is unknown, and says how things stand", async () => {
    await laptop.run(`sed -i '/^${manager(1).host.ip} /!d' .ssh/known_hosts`);
    await assertRefused(
      "SKEP_SSH_PERSIST=0 skep status",
      /No manager of the swarm \w+ of context shop(?=.*Host key verification failed).*another swarm/s,
    );
  });
});
