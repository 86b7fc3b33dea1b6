import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { LogMessage } from "../../../../../../src/gen/skep/LogMessage.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseFailureInput } from "../../../../../../src/gen/skep/ReleaseFailure.ts";
import {
  type FailureLogDeps,
  startFailureLogs,
} from "../../../../../../src/platform/deploys/manager/releases/failure-logs.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { partOf } from "../../../../../support/tables.ts";
import { aRelease } from "./shop-releases.ts";

describe("the log of the task that has failed a release", () => {
  const undoing = (failure: ReleaseFailureInput) =>
    ({ state: "RELEASE_UNDOING", failure }) as const;
  const unread = undoing({ taskId: "task1" });
  const rows: Record<string, [ReleaseInput, reads: number, log: string, isLogRead: boolean]> = {
    "is copied once": [unread, 1, "boom", true],
    "is not read again": [
      undoing({ taskId: "task1", log: "old", isLogRead: true }),
      0,
      "old",
      true,
    ],
    "is empty if the task is gone": [undoing({ taskId: "gone" }), 0, "", true],
    "is not read if no task is to blame": [undoing({}), 0, "", false],
    "is not read after the release has ended": [
      { ...unread, state: "RELEASE_FAILED" },
      0,
      "",
      false,
    ],
  };

  for (const [name, [given, ...want]] of Object.entries(rows)) {
    it(name, async () => {
      const { store, clock, seed, force } = createMemoryStore();
      const stored = () => must(store.view().get("release", "shop/1"), "the release");
      const line = partOf<LogMessage>({ context: { taskId: "task1" }, data: Buffer.from("boom") });
      let reads = 0;
      const logBroker: FailureLogDeps["logBroker"] = {
        async subscribe(_request, take) {
          reads += 1;
          await take([line]);
        },
      };
      const copier = startFailureLogs({ store, clock, logBroker, log: silentLogger });
      seed("task", aTask());
      seed("release", aRelease(1, given));
      force((tx) => tx.update("release", { ...stored(), timeoutMs: 1 }));
      await clock.run(1_000);
      await copier.stop();
      assert.deepEqual([reads, stored().failure?.log, stored().failure?.isLogRead], want);
    });
  }
});
