import assert from "node:assert/strict";
import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const monitor = { seconds: 2 };
const once = {
  replicatedJob: { totalCompletions: 1 },
  task: { restart: { condition: "RESTART_NONE" } },
} as const;

/** Version 2 changes the secret, and has `mail` in place of `cron`. */
function shop(
  version: number,
  { migrate = "migrate", web = "web", rollsBack = false } = {},
): CreateReleaseRequestInput {
  const container = {
    secrets: [{ secretName: "shop_key", file: { name: "key", uid: "0", gid: "0" } }],
  };
  const failureAction = rollsBack ? "ROLLBACK_UPDATE" : "PAUSE_UPDATE";
  const update = { parallelism: 1, order: "START_FIRST", monitor, failureAction } as const;
  const settings = {
    replicated: { replicas: 2 },
    update,
    rollback: { monitor },
    task: { container },
  };
  return {
    secrets: [{ ...named("key"), data: Buffer.from(`key ${version}`) }],
    services: [
      step(version === 1 ? "cron" : "mail", "side:1", { update }),
      step("migrate", `${migrate}:${version}`, once),
      step("web", `${web}:${version}`, settings, { migrate: "service_completed_successfully" }),
    ],
  };
}

const first = ["cron side:1 [side:1]", "migrate migrate:1 []", "web web:1 [web:1 web:1]"];
const second = ["mail side:1 [side:1]", "migrate migrate:2 []", "web web:2 [web:2 web:2]"];

const cases = [
  {
    name: "a good deploy",
    request: shop(2),
    fails: false,
    services: second,
    key: "key 2",
    migrations: ["migrate:2"],
  },
  {
    name: "a failing migration",
    request: shop(2, { migrate: "migrate-bad" }),
    fails: true,
    services: first,
    key: "key 1",
    migrations: ["migrate-bad:2"],
  },
  {
    name: "an update that pauses",
    request: shop(2, { web: "bad" }),
    fails: true,
    services: first,
    key: "key 1",
    migrations: ["migrate:2"],
  },
  {
    name: "an update that rolls back",
    request: shop(2, { web: "bad", rollsBack: true }),
    fails: true,
    services: first,
    key: "key 1",
    migrations: ["migrate:2"],
  },
  {
    name: "a rollback",
    earlier: shop(2),
    request: { isRollback: true, rollbackOptions: { values: "restore" } },
    fails: false,
    services: first,
    key: "key 1",
    migrations: [],
  },
];

describe("a release whose leader is killed after any of its writes", () => {
  for (const { name, earlier, request, fails, services, key, migrations } of cases) {
    it(`ends as one whole release: ${name}`, async () => {
      let writes = 1;
      for (; ; writes += 1) {
        assert.ok(writes < 200, "the writes do not end");
        const cluster = new ReleaseCluster();
        await cluster.deploy(shop(1));
        if (earlier) await cluster.deploy(earlier);
        cluster.started.length = 0;
        cluster.killLeaderAfter(writes);
        const { state } = await cluster.deploy(request);
        const jobs = cluster.started.filter((image) => image.startsWith("migrate"));
        assert.deepEqual(
          { writes, state, services: cluster.services, key: cluster.secret("key"), jobs },
          {
            writes,
            state: fails ? "RELEASE_FAILED" : "RELEASE_DEPLOYED",
            services,
            key,
            jobs: migrations,
          },
        );
        const updatedAt = cluster.started.indexOf("web:2");
        if (updatedAt >= 0)
          assert.ok(cluster.started.slice(0, updatedAt).includes("migrate:2") && !fails);
        if (cluster.isKillDue) break;
      }
      assert.ok(writes > 10);
    });
  }
});
