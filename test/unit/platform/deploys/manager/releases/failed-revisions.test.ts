import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { rollbackSpecOf } from "../../../../../../src/manager/control/rollback-spec.ts";
import { revisionHistoryOf } from "../../../../../../src/model/specs/revisions.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

const stack = (web: string, worker: string) => ({
  services: [step("web", web), step("worker", worker)],
});

describe("a revision that had completed before its release", () => {
  for (const end of ["failed", "was cancelled"])
    it(`${end} is failed, and only a choice restores it`, async () => {
      const cluster = new ReleaseCluster();
      const web = () => must(cluster.view.byName("service", "shop_web"), "the service");
      const outcomes = () =>
        revisionHistoryOf(web()).revisions.map(({ outcome }) => outcome.slice(9));
      await cluster.deploy(stack("web:1", "worker:1"));
      await cluster.request({ ...stack("web:2", "worker:hangs"), timeoutMs: 40_000 });
      await cluster.run(20);
      assert.deepEqual(outcomes(), ["COMPLETED", "COMPLETED"]);
      if (end === "was cancelled") await cluster.control.cancelRelease({ stack: "shop" });
      await cluster.finish();
      await cluster.run(20);
      assert.deepEqual(outcomes(), ["COMPLETED", "FAILED", "COMPLETED"]);
      assert.equal(rollbackSpecOf(cluster.view, web()).spec, web().spec);
      assert.deepEqual(rollbackSpecOf(cluster.view, web(), { rollbackTo: 2 }).warnings, [
        "revision 2 of service shop_web, from release 2, has failed",
      ]);
    });
});
