import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { ProblemsJson } from "../../../src/api/wire/problem.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const service = (script: string) => ({
  image: "skep-test",
  command: ["sh", "-c", script],
  stop_signal: "SIGKILL",
  restart: "always",
});
const server = service("mkdir /www; cd /www; echo hi > index.html; httpd -f");
const services = {
  db: server,
  web: {
    ...service("while timeout 9 wget -qO- db; do sleep 2; done; exit 1"),
    depends_on: ["db"],
    dns: ["127.0.0.1"],
  },
  site: {
    ...server,
    routes: ["shop.test:80,http=serve"],
    deploy: { placement: { max_replicas_per_node: 1 } },
  },
};

describe("alerts about causes and outages", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let receiver: ChildProcess;
  let load: NodeJS.Timeout | undefined;
  const messages: string[] = [];

  const untilMessage = (pattern: RegExp) =>
    until(`a message ${pattern}`, 180_000, () => messages.find((text) => pattern.test(text)));
  const followAdvice = (text: string) => shop.skep(must(/run "skep (.*?)"/.exec(text)?.[1], text));
  const kinds = async () =>
    (await getJson<ProblemsJson>(cluster.first, "/swarm/problems")).Problems.map(
      ({ Kind }) => Kind,
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    const { host } = cluster.first;
    const main = fileURLToPath(
      new URL("../../support/programs/webhook-receiver-main.js", import.meta.url),
    );
    const args = [main, host.ip, "8099", "/hook", join(host.stateDir, "hang")];
    receiver = host.spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    createInterface(must(receiver.stdout, "its output")).on("line", (line) =>
      messages.push(JSON.parse(line)),
    );
    await untilMessage(/^listening$/);
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": JSON.stringify({ services }),
    });
    await shop.skep("deploy --resolve-image never");
    await shop.skep(`swarm webhook set --after=2s http://${host.ip}:8099/hook`);
  });
  afterEach(() => clearInterval(load));
  after(async () => {
    receiver?.kill();
    await cluster?.destroy();
  });

  // It comes first, because a crash loop lasts twice as long as its failed tasks have run.
  it("name a stopped dependency, and who has stopped it", async () => {
    await shop.skep("stop db");
    await untilMessage(
      /1 problem\nPROBLEM: service shop_db was stopped by .*\n.*\n↳ service shop_web/,
    );
    await until("the crash loop", 120_000, async () => (await kinds()).includes("crash-loop"), 500);
    const status = await shop.skep("status", 1);
    assert.match(
      status,
      /^stopped .* shop_db was stopped by .* UTC.*\n.*\n.* \\_ service shop_web/m,
    );
    assert.match(status, /1 problem found/);
    messages.length = 0;
    await followAdvice(status);
    await untilMessage(/1 problem is over\nOVER: service shop_db .*\n↳ service shop_web/);
  });

  it("tell of an outage after a silenced warning, when a site is scaled to 0", async () => {
    await shop.skep("service scale -d shop_site=2");
    await untilMessage(/PROBLEM: service shop_site runs 1 of 2 tasks/);
    assert.match(await shop.skep("swarm silence site"), /If they get worse, an alert is sent/);
    await shop.skep("service scale -d shop_site=1");
    await shop.skep("service scale -d shop_site=0");
    const client = new SiteClient(cluster.first.host, cluster.first);
    load = setInterval(() => client.visit("http://shop.test/").catch(() => {}), 1_000);
    const alert = await untilMessage(/shop_site was scaled to 0 by .* of shop\.test get 503/);
    await followAdvice(alert);
    await untilMessage(/OVER: service shop_site was scaled/);
    assert.deepEqual(await kinds(), []);
  });

  it("tell again of a degraded service that loses its last task", async () => {
    await shop.skep(
      "service create -d --name=pair --replicas=2 --replicas-max-per-node=1 --restart-condition=none --no-resolve-image skep-test sleep 9999",
    );
    await untilMessage(/PROBLEM: service pair runs 1 of 2 tasks/);
    await shop.skep("node update --availability=pause h1");
    await cluster.first.docker(
      "kill",
      (await cluster.first.skep("ps", "-q", "--filter=name=pair")).stdout.trim(),
    );
    await untilMessage(/1 problem is worse\nWORSE: service pair runs 0 of 2 tasks/);
    await shop.skep("service rm pair");
    await shop.skep("node update --availability=active h1");
    await untilMessage(/OVER: service pair/);
  });
});
