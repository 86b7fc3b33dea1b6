import assert from "node:assert/strict";
import { nextUpdateStatus } from "../../../../src/manager/control/pause-update.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { aService } from "../../../support/fakes/builders.ts";

describe("pausing and resuming an update", () => {
  const rows = [
    ["UPDATING", "running", true, "UPDATE_PAUSED", 1],
    ["UPDATING", "running", false, "UPDATING", 1],
    ["ROLLBACK_STARTED", "running", true, "ROLLBACK_PAUSED", 1],
    ["UPDATE_PAUSED", "update paused on request", false, "UPDATING", 1],
    ["UPDATE_PAUSED", "a task failed", false, "UPDATING", 9],
    ["UPDATE_PAUSED", "a task failed", true, "UPDATE_PAUSED", 1],
    ["ROLLBACK_PAUSED", "a task failed", false, "ROLLBACK_STARTED", 9],
  ] as const;
  for (const [state, message, paused, ...want] of rows) {
    it(`${paused ? "pauses" : "resumes"} ${state} (${message})`, () => {
      const service = aService({ updateStatus: { state, message, startedAt: toTimestamp(1000) } });
      const next = nextUpdateStatus(service, paused, 9000);
      assert.deepEqual([next.state, next.startedAt?.seconds], want);
    });
  }

  it("ends the wait for a canary, and leaves nothing to write the second time", () => {
    const waiting = aService({ updateStatus: { state: "UPDATING", traffic: {} } });
    const updateStatus = nextUpdateStatus(waiting, false, 0);
    assert.equal(updateStatus.traffic?.canaryEnded, true);
    assert.equal(nextUpdateStatus({ ...waiting, updateStatus }, false, 0), updateStatus);
  });

  it("refuses a service without an unfinished update", () => {
    assert.throws(() => nextUpdateStatus(aService(), true, 0), /no update in progress to pause/);
    const done = aService({ updateStatus: { state: "UPDATE_COMPLETED" } });
    assert.throws(() => nextUpdateStatus(done, false, 0), /no paused update to resume/);
  });
});
