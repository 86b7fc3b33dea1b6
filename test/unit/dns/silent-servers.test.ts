import assert from "node:assert/strict";
import { sleep } from "../../../src/base/clock.ts";
import { SilentServers } from "../../../src/dns/handlers/silent-servers.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

describe("a name server that has not answered", () => {
  for (const { name, all, delaysMs, want } of [
    { name: "is hardly waited for", all: ["a", "b"], delaysMs: [2000, 2000], want: [100, 100] },
    {
      name: "returns with its next answer",
      all: ["a", "b"],
      delaysMs: [500, 500],
      want: [100, 500],
    },
    { name: "is waited for if it is the last", all: ["b", "a"], delaysMs: [500], want: [500] },
  ]) {
    it(name, async () => {
      const clock = new FakeClock();
      const servers = new SilentServers(clock);
      const waitsMs: number[] = [];
      for (const delayMs of [2000, ...delaysMs]) {
        const startMs = clock.monotonic();
        const query = () =>
          sleep(clock, delayMs).then(() => delayMs < 2000 || Promise.reject(new Error("timeout")));
        void servers.ask("a", all, query).then(() => waitsMs.push(clock.monotonic() - startMs));
        await clock.run(3000);
      }
      assert.deepEqual(waitsMs, [2000, ...want]);
    });
  }
});
