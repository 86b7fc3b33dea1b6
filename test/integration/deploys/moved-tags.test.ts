import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { inNetworkNamespace } from "../../../src/base/kernel/linux.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { sha256, testImageConfig, testImageLayer } from "../../support/images/test-image.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const cmd = ["sh", "-c", "echo x > /data/file; trap 'exit 0' TERM; sleep 9999 & wait"];

describe("a deploy after a tag has moved", function () {
  this.timeout(300_000);
  /** By digest or tag, for all repositories. */
  const content = new Map<string, Buffer>();
  const registry = createServer(({ url = "" }, response) => {
    const bytes = content.get(url.split("/").at(-1) ?? "");
    if (bytes) response.writeHead(200, { "docker-content-digest": sha256(bytes) }).end(bytes);
    else response.writeHead(url === "/v2/" ? 200 : 404).end();
  });
  let cluster: TestCluster;
  let shop: DeployProject;

  async function publish(version: string, { note = "", volumes = ["/data"] } = {}) {
    const json = (value: object) => Buffer.from(JSON.stringify(value));
    const store = (bytes: Buffer) => {
      content.set(sha256(bytes), bytes);
      return { digest: sha256(bytes), size: bytes.length };
    };
    const layer = store(await testImageLayer({ version }));
    const config = store(json(testImageConfig({ cmd, volumes }, [layer.digest])));
    const entry = (architecture: string, manifest: object) => ({
      ...store(json(manifest)),
      platform: { os: "linux", architecture },
    });
    const own = entry(process.arch === "x64" ? "amd64" : process.arch, {
      config,
      layers: [layer],
      annotations: { note },
    });
    const index = json({ manifests: note ? [own, entry("s390x", { note })] : [own] });
    store(index);
    content.set("7", index);
  }

  const versions = async () => [
    await shop.skep("service exec shop_db cat /version"),
    await shop.skep("service exec shop_web cat /version"),
  ];

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [] });
    await cluster.heartbeatEvery("30s");
    // Without an address, `listen` creates its socket before it returns, and so inside the test host.
    inNetworkNamespace(`/run/netns/${cluster.first.host.name}`, () => registry.listen(0));
    await once(registry, "listening");
    const address = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
    const common = "restart: always, deploy: { update_config: { monitor: 1s } }";
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": `
services:
  db: { image: "${address}/redis:7", environment: ["LEVEL=\${LEVEL:-1}"], ${common} }
  web: { image: "${address}/web:7", depends_on: [db], volumes: ["uploads:/data"], ${common} }
volumes: { uploads: {} }`,
    });
    await publish("7.2");
    await shop.skep("deploy");
  });
  after(async () => {
    registry.close();
    registry.closeAllConnections();
    await cluster?.destroy();
  });

  it("changes nothing for another architecture or annotations", async () => {
    await publish("7.2", { note: "rebuilt" });
    for (const command of ["deploy", "deploy db"]) {
      const output = await shop.skep(command);
      assert.match(output, /^No changes/m);
      assert.doesNotMatch(output, /newer|upgrade/);
    }
  });

  it("upgrades the application, and only mentions the database's image", async () => {
    await publish("7.4");
    for (const command of ["deploy web", "deploy", "deploy --dry-run", "stack diff"])
      assert.match(await shop.skep(command), /shop_db .* has a newer one; `skep deploy db`/);
    assert.deepEqual(await versions(), ["7.2", "7.4"]);
  });

  it("keeps that image when the database restarts for other reasons", async () => {
    for (const command of ["env set LEVEL=2", "stack stop shop", "deploy", "stack start shop"])
      await shop.skep(command);
    assert.deepEqual(await versions(), ["7.2", "7.4"]);
  });

  it("upgrades the database when it is named", async () => {
    assert.match(await shop.skep("deploy db"), /shop_db is upgraded/);
    assert.deepEqual(await versions(), ["7.4", "7.4"]);
  });

  it("warns of a dropped VOLUME before any node has the image", async () => {
    await publish("7.6", { volumes: ["/store"] });
    const dryRun = async (services: string) =>
      (await shop.run(`deploy --dry-run ${services}`)).stderr;
    // The node reports the first write to an anonymous volume with a delay.
    await until("the warning", 30_000, async () =>
      /shop_db no longer has .* at \/data/.test(await dryRun("db")),
    );
    assert.doesNotMatch(await dryRun("web"), /left behind/);
  });
});
