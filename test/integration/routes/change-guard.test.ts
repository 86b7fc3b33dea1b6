import assert from "node:assert/strict";
import type { SecretJson } from "../../../src/api/wire/secret.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { aCertificateFile, anAuthority } from "../../support/certificates/test-chains.ts";
import { getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const issuer = anAuthority("intermediate", anAuthority("root"));
const names = ["shop.test", "www.shop.test"];
const certificates = {
  "tls.pem": aCertificateFile(names, { issuer, chain: [issuer] }),
  "narrow.pem": aCertificateFile(["shop.test"], { issuer, chain: [issuer] }),
  "leaf.pem": aCertificateFile(names, { issuer }),
};
const server = {
  image: "skep-test",
  command: "httpd -f -p 80 -h /",
  stop_signal: "SIGKILL",
  deploy: { update_config: { monitor: "1s" } },
};

function compose({
  key = "x-routes",
  routed = "web",
  file = "tls.pem",
  onUndo = "ask",
  login = ",login=staff",
  accept = [] as string[],
} = {}) {
  const routes = [`shop.test:80${login}`, `\${ALIAS:-www.shop.test}:80`];
  return {
    "compose.yaml": JSON.stringify({
      "x-skep-on-undo": onUndo,
      "x-skep-accept": accept,
      services: { api: server, web: server, [routed]: { ...server, [key]: routes } },
      secrets: {
        staff: { file: "staff.txt" },
        tls: { file, labels: { "skep.certificate": "true" } },
      },
    }),
  };
}

const files = { ...certificates, ...compose(), "staff.txt": "staff:sesame\n" };
const deploy = "deploy --resolve-image never";
const stackDeploy = "stack deploy --resolve-image never -c compose.yaml shop";
const open = `service update -d --label-add skep.routes=shop.test:80;www.shop.test:80 shop_web`;
const lostLogin = /site shop.test loses the protection of login=shop_staff/;
const lostRoutes = /site shop.test loses the route to service shop_web/;
const lostTask = /the last task of service shop_web/;
const anyFinding = / loses? /g;

// Each case continues with what the one before has left.
describe("the change guard", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let visitor: SiteClient;

  before(async () => {
    // The calls go to a follower, so that the findings cross the network.
    cluster = await TestCluster.create({ managers: 2, images: [{}] });
    await cluster.heartbeatEvery("60s");
    visitor = new SiteClient(await cluster.network.addHost(), cluster.first);
    shop = new DeployProject(must(cluster.managers[1], "the follower"), "shop", files);
    assert.doesNotMatch(await shop.skep(deploy), anyFinding);
    await visitor.until("https://shop.test", 401);
  });
  after(async () => await cluster?.destroy());

  async function state(): Promise<unknown> {
    const services = await getJson<ServiceJson[]>(shop.daemon, "/services");
    const secrets = await getJson<SecretJson[]>(shop.daemon, "/secrets");
    return new Set([
      ...services.map(({ Spec, Stopped }) => [Spec, Stopped]),
      ...secrets.map(({ ID, Spec }) => [ID, Spec]),
    ]);
  }

  async function decline(line: string, finding: RegExp): Promise<void> {
    const before = await state();
    const { asked, outcome } = await shop.answer(line, "n");
    assert.match(asked, finding);
    assert.match(outcome, /exit 1/);
    assert.deepEqual(await state(), before, line);
  }

  async function isRefused(line: string, finding: RegExp): Promise<void> {
    const before = await state();
    const output = await shop.skep(line, 1);
    assert.match(output, finding);
    assert.match(output, /add\s+`?--accept [a-z-]+:/);
    assert.deepEqual(await state(), before, line);
  }

  async function warnsOnce(line: string, finding: RegExp): Promise<void> {
    const output = await shop.skep(line);
    assert.match(output, finding);
    assert.equal(output.match(anyFinding)?.length, 1, output);
  }

  it("asks before a site loses its login, and refuses a script", async () => {
    await decline(open, lostLogin);
    await isRefused(open, lostLogin);
    await isRefused(`${open} --accept login:www.shop.test`, lostLogin);
    const { outcome } = await shop.answer(open, "y", () => visitor.until("https://shop.test", 401));
    assert.match(outcome, /exit 0/);
    await visitor.until("https://shop.test", 404);
    await shop.skep("service rollback -d shop_web");
    await visitor.until("https://shop.test", 401);
  });

  it("refuses Docker's clients too, and takes a label as their answer", async () => {
    const { Spec, Version } = await getJson<ServiceJson>(shop.daemon, "/services/shop_web");
    const update = (labels: object) =>
      shop.daemon.api("POST", `/services/shop_web/update?version=${Version.Index}`, {
        ...Spec,
        Labels: { ...Spec.Labels, "skep.routes": "shop.test:80;www.shop.test:80", ...labels },
      });
    assert.equal((await update({})).status, 409);
    assert.equal((await update({ "skep.accept": "login:shop.test" })).status, 200);
    await visitor.until("https://shop.test", 404);
    await shop.skep(deploy);
  });

  // Effect of compose: x-skep-accept
  for (const line of [deploy, `${stackDeploy} --no-detach`])
    it(`takes the compose file's answer once, in ${line}`, async () => {
      const accept = ["login:shop.test"];
      shop.write(compose({ login: "" }));
      await isRefused(line, lostLogin);
      shop.write(compose({ login: "", accept }));
      assert.match(await shop.skep(line), lostLogin);
      await visitor.until("https://shop.test", 404);
      shop.write(compose({ accept }));
      await shop.skep(line);
      shop.write(compose({ login: "", accept }));
      await isRefused(line, /the answer login:shop.test was deployed before/);
      await shop.skep(`${line} --accept login:shop.test`);
      shop.write(compose());
      await shop.skep(line);
      await visitor.until("https://shop.test", 401);
    });

  it("refuses a whole series of writes if the flag says so", async () => {
    await isRefused("stop --on-undo refuse", lostTask);
    await isRefused("service scale --on-undo refuse shop_api=0 shop_web=0", lostTask);
    await isRefused("service rm --on-undo refuse shop_api shop_web", lostRoutes);
  });

  it("asks about the typo x-route, and names the right key", async () => {
    shop.write(compose({ key: "x-route" }));
    await decline(deploy, lostRoutes);
    await decline(stackDeploy, lostRoutes);
    assert.match(
      await shop.skep(`${deploy} --dry-run`, 2),
      /x-route is ignored;\s+did you mean x-routes/,
    );
  });

  it("says nothing of a route that moves", async () => {
    shop.write(compose({ routed: "api" }));
    assert.doesNotMatch(await shop.skep(deploy), anyFinding);
    shop.write(compose());
    assert.doesNotMatch(await shop.skep(`${stackDeploy} --no-detach`), anyFinding);
  });

  for (const [file, finding] of [
    ["narrow.pem", /www.shop.test .* no longer covers the name/],
    ["leaf.pem", /lacks the intermediate/],
  ] as const)
    it(`asks about ${file}, and shows a problem until it is replaced`, async () => {
      const isProblem = async () => finding.test((await shop.run("status")).stdout);
      shop.write(compose({ file }));
      for (const line of [deploy, stackDeploy, `secret update shop_tls ${file}`])
        await decline(line, finding);
      assert.match(await shop.skep(`secret update shop_tls ${file}`), finding);
      await until("the problem", 30_000, isProblem);
      assert.doesNotMatch(await shop.skep("secret update shop_tls tls.pem"), anyFinding);
      await until("its end", 30_000, async () => !(await isProblem()));
    });

  it("refuses slips if the project says so, also without its files", async () => {
    shop.write(compose({ onUndo: "refuse" }));
    await shop.skep(`${deploy} --on-undo warn`);
    shop.write(compose({ onUndo: "refuse", key: "x-route" }));
    for (const line of [deploy, stackDeploy]) await isRefused(line, lostRoutes);
    shop = new DeployProject(shop.daemon, "elsewhere", certificates);
    await isRefused(`${open} --yes`, lostLogin);
    await isRefused("secret update shop_tls leaf.pem", /intermediate/);
    const rename = "env set -p shop ALIAS=other.test";
    await isRefused(rename, /www.shop.test loses the route/);
    await warnsOnce(`${rename} --on-undo warn`, /www.shop.test loses the route/);
    await isRefused("rollback shop --accept restore:shop", /loses the route/);
  });

  it("asks before a drain only if no other node takes the site", async () => {
    const [first, second] = (await shop.skep("node ls -q")).split("\n");
    assert.doesNotMatch(await shop.skep(`node drain --wait ${first}`), lostTask);
    await until("the task", 60_000, async () =>
      /shop_web .* 1\/1/.test(await shop.skep("service ls")),
    );
    await isRefused(`node drain ${second}`, lostTask);
    await decline(`node drain --on-undo ask ${second}`, lostTask);
  });

  it("lets a script cause the loss that it names, in spite of refuse", async () => {
    assert.doesNotMatch(
      await shop.skep("service update -d --route-rm other.test shop_web"),
      anyFinding,
    );
    await warnsOnce("stop -d shop", lostTask);
    await shop.skep("start -d shop");
    await isRefused("service scale --on-undo refuse shop_web=0", lostTask);
    await warnsOnce("service scale -d shop_web=0", lostTask);
    await warnsOnce("service rm shop_web", /loses the route/);
  });

  it("asks before the last admin goes", async () => {
    for (const name of ["ann", "bob"]) await shop.skep(`user add ${name} admin`);
    assert.doesNotMatch(await shop.skep("user rm bob"), anyFinding);
    for (const line of ["user rm ann", "user update ann read"])
      await decline(line, /last admin, user ann/);
    await warnsOnce("user rm ann", /last admin, user ann/);
  });
});
