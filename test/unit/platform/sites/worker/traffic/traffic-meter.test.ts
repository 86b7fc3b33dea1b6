import assert from "node:assert/strict";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { TrafficMeter } from "../../../../../../src/platform/sites/worker/traffic/traffic-meter.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

const cases = [
  { name: "nothing has happened", given: {}, want: false },
  { name: "a packet has gone to a task", given: { counters: ["1", "2"] }, want: true },
  { name: "the kernel's counters are unknown", given: { counters: [] }, want: true },
  { name: "a request was open", given: { open: 1 }, want: true },
  { name: "the proxy has logged a request", given: { isLogged: true }, want: true },
  { name: "the proxy was reloaded", given: { socketPath: "b" }, want: true },
  { name: "half a minute has passed", given: { afterMs: 30_000 }, want: true },
];

describe("TrafficMeter", () => {
  for (const { name, given, want } of cases) {
    it(`${want ? "reads" : "does not read"} the statistics again if ${name}`, async () => {
      const { counters = ["1", "1"], open = 0, socketPath = "a", afterMs = 1000 } = given;
      const clock = new FakeClock();
      const channels = { unary: () => assert.fail("there is no leader") };
      const meter = new TrafficMeter(
        { channels, clock, log: silentLogger },
        { isIdle: true, follow: async () => {} },
      );
      let readings = 0;
      const proxy = {
        backendOf: () => ({ key: "web:80", serviceId: "web", isSticky: false }),
        ask: async () => {
          readings += 1;
          return `web,task:80,0,0,${open}\n`;
        },
      };
      await meter.measure({ ...proxy, socketPath: "a", tcpCounters: () => counters[0] });
      clock.advance(afterMs);
      if (given.isLogged) meter.noteRequest();
      await meter.measure({ ...proxy, socketPath, tcpCounters: () => counters[1] });
      assert.equal(readings, want ? 2 : 1);
    });
  }
});
