import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import { repositoryWarnings } from "../../../../src/platform/backups/manager/repository-warnings.ts";
import { levelOf } from "../../../../src/rest/access/route-levels.ts";
import { allRoutes } from "../../../../src/rest/routes/all-routes.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

const lists = allRoutes
  .filter((route) => levelOf(route) === "view" && !route.pattern.includes("{"))
  .map(({ pattern }) => (pattern === "/events" ? "/events?since=1&until=2" : pattern));

describe("what users are shown while backups fail", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  before(async () => {
    daemon = await ControlDaemon.start({ repository: { status: { backupError: "full" } } });
    const { memory, served } = daemon;
    const repository: typeof served.node.repository = {
      ...served.node.repository,
      warnings: (isShown) => repositoryWarnings(memory.store.view(), isShown),
    };
    Object.assign(served.node, { repository });
    api = new GuardedApi(daemon, "ann: deploy=blog\nbob: deploy=shop\neve: read");
    for (const [id, stack, claim] of [
      ["shop_data", "shop", "CLAIM_LABEL"],
      ["media", "blog", "CLAIM_USE"],
      ["blog_data", "blog", "CLAIM_NAME"],
    ] as const) {
      const volume = completeObject("volume", {
        id,
        name: id,
        owner: { stack, claim },
        home: { nodeId: "gone", copyId: id },
        labels: { "skep.backup": "@daily" },
        backups: { error: "full" },
      });
      memory.seed("volume", volume);
    }
    const list = [{ kind: "disk-filling", message: "the disk fills", volume: "shop_data" }];
    memory.seed(
      "node",
      completeObject("node", { id: "filling", description: { strains: { list } } }),
    );
    await api.allowed("root", "POST /services/create", {
      Name: "shop_web",
      Labels: { [stackLabel]: "shop" },
      TaskTemplate: { ContainerSpec: { Image: "web" } },
    });
  });
  after(() => daemon.stop());

  /** The lists whose body or headers have the text. */
  async function listsWith(user: string, text: RegExp): Promise<string[]> {
    const found: string[] = [];
    for (const path of lists) {
      const [answer] = await Promise.all([api.call(user, `GET ${path}`), api.clock.run(200)]);
      if (text.test(decodeURIComponent(JSON.stringify(answer.headers)) + answer.text()))
        found.push(path);
    }
    return found.sort((a, b) => a.localeCompare(b));
  }
  const channels = ["/info", "/nodes", "/services", "/swarm/problems"];

  it("is nothing of other stacks for a deployer, not even their number", async () => {
    assert.deepEqual(await listsWith("ann", /shop|media|\d more|backup of the swarm/), []);
  });

  it("includes the volume that fills a disk for its own deployers", async () => {
    assert.deepEqual(await listsWith("bob", /shop_data grows most/), ["/swarm/problems"]);
  });

  it("is the same in warnings and problems", async () => {
    assert.deepEqual(await listsWith("ann", /backup of volume blog_data has failed/), channels);
    assert.deepEqual(await listsWith("bob", /backup of volume shop_data has failed/), channels);
    assert.deepEqual(await listsWith("eve", /backup of the swarm has failed/), channels);
  });
});
