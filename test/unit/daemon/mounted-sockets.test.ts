import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import { awaitRenewal } from "../../../src/daemon/api/mounted-sockets.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";

describe("the API's wait for mounted sockets", () => {
  const hanging = new Promise<void>(() => {});
  const cases = [
    { name: "ends when they are renewed", renewed: Promise.resolve(), afterMs: 0, want: true },
    { name: "goes on while they are not", renewed: hanging, afterMs: 4_999, want: false },
    { name: "ends after five seconds", renewed: hanging, afterMs: 5_000, want: true },
  ];
  for (const { name, renewed, afterMs, want } of cases) {
    it(name, async () => {
      const clock = new FakeClock();
      let hasEnded = false;
      void awaitRenewal(renewed, clock, silentLogger).then(() => {
        hasEnded = true;
      });
      await clock.run(afterMs);
      await settle();
      assert.equal(hasEnded, want);
    });
  }
});
