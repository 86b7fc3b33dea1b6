import assert from "node:assert/strict";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { RealDriver } from "../../support/data-scenarios/real-driver.ts";
import { ScenarioRunner } from "../../support/data-scenarios/runner.ts";
import type { Step } from "../../support/data-scenarios/step.ts";
import { changeVersion, upgradeStopped } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";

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

for (const version of ["0.5.0", "0.6.0", previousRelease] as const) {
  describe(`a cluster of ${version} with each kind of data`, function () {
    this.timeout(1_200_000);
    let driver: RealDriver;
    before(async () => {
      driver = await RealDriver.create({ build: await releasedBuild(version) });
      await driver.skep("swarm update --dispatcher-heartbeat 60s");
    });
    after(() => driver?.cluster.destroy());

    it("is upgraded without a restart of a task, and keeps every marker", async () => {
      const runner = new ScenarioRunner(driver);
      const run = async (steps: readonly Step[]) => {
        const { failure, transcript } = await runner.run(steps);
        assert.ok(failure === undefined, [...transcript, failure].join("\n"));
      };
      const running = async () => new Set((await driver.containers()).map(({ id }) => id));
      runner.toleratesFalseAlarms = version === "0.5.0";
      await run(withOldVersion);
      runner.toleratesFalseAlarms = false;
      const before = await running();
      if (version === previousRelease) {
        for (const daemon of driver.workers.toSpliced(1, 0, driver.manager)) {
          await changeVersion(driver.cluster, daemon, projectRoot);
          await run([{ edits: [], keepsAll: true }]);
        }
      } else {
        await upgradeStopped(driver.cluster);
        await run([{ edits: [], keepsAll: true }]);
      }
      assert.deepEqual([before.size, await running()], [5, before]);
      await run(withNewVersion);
    });
  });
}
