import assert from "node:assert/strict";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { Life } from "../../support/data-lives/life.ts";
import { RealGround } from "../../support/data-lives/real-ground.ts";
import type { Step } from "../../support/data-lives/steps.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

const files = { "/app/app.conf": "./app.conf" };

/** They leave each kind of data, a VOLUME that has moved into a volume, and one that was copied to a host. */
const withOldVersion: Step[] = [
  {
    edits: [
      { service: "app", mounts: { "/more": "./conf", ...files } },
      { service: "side", mounts: { "/more": "anonymous" } },
      { service: "agent", mounts: { "/more": "local", ...files } },
    ],
    keepsAll: true,
  },
  {
    edits: [
      { service: "app", mounts: { "/data": "one" } },
      { service: "side", mounts: { "/data": "/host/new" } },
    ],
    keepsAll: true,
  },
];
const withNewVersion: Step[] = [
  {
    edits: [
      { filesVersion: 2 },
      { service: "app", mounts: { "/data": "" } },
      { service: "side", mounts: { "/more": "two" } },
    ],
    keepsAll: true,
  },
  { commands: ["stack rm shop"] },
  { edits: [], keepsAll: true },
];

for (const version of ["0.5.0", "0.6.0"] as const) {
  describe(`a cluster of ${version} with each kind of data`, function () {
    this.timeout(1_200_000);
    let ground: RealGround;
    before(async () => {
      ground = await RealGround.create({ build: await releasedBuild(version) });
      await ground.skep("swarm update --dispatcher-heartbeat 60s");
    });
    after(() => ground?.cluster.destroy());

    it("is upgraded node by node without a restart of a task, and keeps every marker", async () => {
      const life = new Life(ground);
      const live = async (steps: readonly Step[]) => {
        const { failure, story } = await life.run(steps);
        assert.ok(failure === undefined, [...story, failure].join("\n"));
      };
      const running = async () => new Set((await ground.containers()).map(({ id }) => id));
      life.toleratesFalseAlarms = version === "0.5.0";
      await live(withOldVersion);
      life.toleratesFalseAlarms = false;
      const before = await running();
      for (const daemon of ground.workers.toSpliced(1, 0, ground.manager)) {
        await daemon.restartAs(projectRoot);
        await live([{ edits: [], keepsAll: true }]);
      }
      assert.deepEqual([before.size, await running()], [5, before]);
      await live(withNewVersion);
    });
  });
}
