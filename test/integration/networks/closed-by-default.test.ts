import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { docker, failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

const cmd = ["/bin/sleep", "3600"];
const images = [
  { tag: "redis:7", cmd },
  { tag: "app:1", cmd },
];

describe("what a deploy must not leave open", function () {
  this.timeout(180_000);
  let cluster: TestCluster;

  const deploy = (stack: string, service: object, networks: object = {}) => {
    const file = join(cluster.first.host.stateDir, `${stack}.json`);
    const main = {
      stop_signal: "SIGKILL",
      deploy: { update_config: { monitor: "1s" } },
      ...service,
    };
    writeFileSync(file, JSON.stringify({ services: { main }, networks }));
    return cluster.first.skep("deploy", "-p", stack, "-f", file);
  };
  const deployed = async (...args: Parameters<typeof deploy>) => {
    const { exitCode, stderr } = await deploy(...args);
    assert.equal(exitCode, 0, stderr);
  };
  const problems = async () => JSON.stringify(await getJson(cluster.first, "/swarm/problems"));

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images });
  });
  after(() => cluster?.destroy());

  it("refuses to make a network internal, with advice that works", async () => {
    const routes = () => skep(cluster.first, "service", "exec", "app_main", "ip", "route");
    await deployed("app", { image: "app:1" });
    assert.match(await routes(), /default/);
    const refusal = failed(
      "the deploy",
      await deploy("app", { image: "app:1" }, { default: { internal: true } }),
    );
    const name = must(/"name: (\w+)"/.exec(refusal)?.[1], refusal);
    await deployed("app", { image: "app:1" }, { default: { internal: true, name } });
    assert.doesNotMatch(await routes(), /default/);
  });

  it("reports a database's port once its node is public, and still deploys it", async () => {
    const database = { image: "redis:7", ports: ["6379:6379"] };
    await deployed("early", database);
    await cluster.first.host.exec(["ip", "addr", "add", "203.0.113.7/32", "dev", "eth0"]);
    await until("the problem", 60_000, async () =>
      /database early_main is open to the internet/.test(await problems()),
    );
    await deployed("early", { ...database, environment: { A: "1" } });
    await deployed("early", { ...database, ports: ["0.0.0.0:6379:6379"] });
    assert.doesNotMatch(await problems(), /open to the internet/);
  });

  it("refuses a new one from every client, until it has an address or an answer", async () => {
    const refusal = failed(
      "the deploy",
      await deploy("late", { image: "redis:7", ports: ["6380:6379"] }),
    );
    assert.match(refusal, /port:main/);
    await deployed("late", {
      image: "redis:7",
      ports: [must(/publish it as (\S+),/.exec(refusal)?.[1], refusal)],
    });
    const create = (port: number, ...flags: string[]) => [
      ...`service create -d --no-resolve-image --stop-signal KILL --name db${port} -p ${port}:6379`.split(
        " ",
      ),
      ...flags,
      "redis:7",
    ];
    const ofDocker = failed("the creation", await cluster.first.docker(...create(6381)));
    await docker(
      cluster.first,
      ...create(6381, "--label", must(/skep\.host-ip=\S+/.exec(ofDocker)?.[0], ofDocker)),
    );
    await docker(cluster.first, ...create(6382, "--label", "skep.accept=port:db6382"));
    assert.doesNotMatch(await problems(), /open to the internet/);
  });

  it("refuses a rollback that would only open the port again", async () => {
    await deployed("early", { image: "redis:7", ports: ["127.0.0.1:6379:6379"] });
    const rollback = ["rollback", "--to", "1", "early"];
    assert.match(failed("the rollback", await cluster.first.skep(...rollback)), /port:main/);
    assert.doesNotMatch(await problems(), /open to the internet/);
    await skep(cluster.first, ...rollback, "--accept", "port:main");
    assert.match(await problems(), /database early_main is open to the internet/);
  });
});
