import assert from "node:assert/strict";
import { sleep } from "../../../src/base/clock.ts";
import {
  initialHealth,
  monitorHealth,
  nextHealth,
  nextProbeDelayMs,
  planHealthCheck,
} from "../../../src/worker/executor/health-check.ts";
import { probeExitCode } from "../../../src/worker/executor/probe-exit.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

const check = {
  args: ["true"],
  intervalMs: 1000,
  timeoutMs: 500,
  retries: 3,
  startPeriodMs: 5000,
  startIntervalMs: 100,
};

describe("health check", () => {
  it("is healthy after the first success", () => {
    const state = nextHealth(initialHealth, { ok: true, sinceStartMs: 0 }, check);
    assert.deepEqual(state, { status: "healthy", failingStreak: 0 });
  });

  it("does not count failures inside the start period", () => {
    const state = nextHealth(initialHealth, { ok: false, sinceStartMs: 4999 }, check);
    assert.deepEqual(state, initialHealth);
  });

  it("is unhealthy after as many failures in a row as retries", () => {
    let state = nextHealth(initialHealth, { ok: true, sinceStartMs: 10 }, check);
    const seen = [1, 2, 3].map(() => {
      state = nextHealth(state, { ok: false, sinceStartMs: 20 }, check);
      return state.status;
    });
    assert.deepEqual(seen, ["healthy", "healthy", "unhealthy"]);
  });

  it("recovers at the next success", () => {
    const state = nextHealth(
      { status: "unhealthy", failingStreak: 7 },
      { ok: true, sinceStartMs: 9000 },
      check,
    );
    assert.deepEqual(state, { status: "healthy", failingStreak: 0 });
  });

  it("probes faster during the start period", () => {
    assert.equal(nextProbeDelayMs(initialHealth, 100, check), 100);
    assert.equal(nextProbeDelayMs(initialHealth, 5000, check), 1000);
  });

  it("takes each field from the service, else the image, else the default", () => {
    const image = {
      test: ["CMD-SHELL", "probe it"],
      intervalMs: 7000,
      timeoutMs: 0,
      retries: 9,
      startPeriodMs: 0,
      startIntervalMs: 0,
    };
    const asked = {
      test: [],
      interval: null,
      timeout: null,
      retries: 2,
      startPeriod: null,
      startInterval: null,
    };
    assert.deepEqual(planHealthCheck(asked, image), {
      args: ["/bin/sh", "-c", "probe it"],
      intervalMs: 7000,
      timeoutMs: 30_000,
      retries: 2,
      startPeriodMs: 0,
      startIntervalMs: 5000,
    });
  });

  it("is disabled without a test, and with NONE", () => {
    assert.equal(planHealthCheck(null, undefined), undefined);
    const none = { test: ["NONE"], interval: null, timeout: null, retries: 0 };
    const asked = { ...none, startPeriod: null, startInterval: null };
    assert.equal(planHealthCheck(asked, { ...check, test: ["CMD", "x"] }), undefined);
  });
});

describe("the times of health checks", () => {
  const usual = {
    ...check,
    intervalMs: 30_000,
    startPeriodMs: 0,
    startIntervalMs: 5000,
    retries: 1,
    readyMs: 0,
    takesMs: 0,
    firstProbeMs: 0,
    isEager: false,
  };
  const cases = [
    { name: "a container that is ready is healthy at once", given: {}, want: "healthy at 0" },
    {
      name: "failed extra probes count for nothing",
      given: { readyMs: 7000 },
      want: "healthy at 10000",
    },
    {
      name: "eager probes come soon",
      given: { isEager: true, readyMs: 700 },
      want: "healthy at 800",
    },
    {
      name: "they are late by at most a tenth of the start",
      given: { isEager: true, readyMs: 7000 },
      want: "healthy at 7597",
    },
    {
      name: "on an empty volume their gaps double, up to the start interval",
      given: { isEager: true, isFirstSetup: true, readyMs: 7000 },
      want: "healthy at 11400",
    },
    {
      name: "they pause for as long as they take",
      given: { isEager: true, takesMs: 1000, readyMs: 3500 },
      want: "healthy at 5000",
    },
    { name: "a regular probe counts", given: { readyMs: 99_000 }, want: "unhealthy at 30000" },
    {
      name: "the first probe can be put off",
      given: { firstProbeMs: 30_000 },
      want: "healthy at 30000",
    },
    {
      name: "a probe that outlasts the start period does not count",
      given: { startPeriodMs: 6000, takesMs: 2000, readyMs: 8000 },
      want: "healthy at 14000",
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, async () => {
      const { readyMs, takesMs, firstProbeMs, isEager, ...timing } = { ...usual, ...given };
      const [clock, stop] = [new FakeClock(), new AbortController()];
      const startMs = clock.monotonic();
      let seen = "";
      void monitorHealth({
        ...{ check: timing, clock, firstProbeMs, isEager, signal: stop.signal },
        probe: () =>
          sleep(clock, takesMs).then(() => Number(clock.monotonic() - startMs < readyMs)),
        onChange({ status }) {
          seen = `${status} at ${clock.monotonic() - startMs}`;
          stop.abort();
        },
      });
      await clock.run(40_000);
      assert.equal(seen, want);
    });
  }

  it("counts neither the time of a backup's pause nor a probe that fails in it", async () => {
    const [clock, stop] = [new FakeClock(), new AbortController()];
    const startMs = clock.monotonic();
    const atMs = () => clock.monotonic() - startMs;
    const check = { ...usual, retries: 1, startPeriodMs: 0, intervalMs: 1000 };
    const seen: string[] = [];
    void monitorHealth({
      ...{ check, clock, firstProbeMs: 1000, signal: stop.signal },
      pausedMs: () => Math.min(Math.max(atMs() - 2500, 0), 5000),
      probe: () => sleep(clock, 100).then(() => Number(atMs() > 2500 && atMs() < 7500)),
      onChange: ({ status }) => seen.push(status),
    });
    await clock.run(12_000);
    stop.abort();
    assert.deepEqual(seen, ["healthy"]);
  });

  it("a probe's timeout begins when its command runs", async () => {
    const clock = new FakeClock();
    const results = [1900, 2100].map((endMs) => {
      const session = {
        pid: () => sleep(clock, 1500).then(() => 7),
        wait: () => sleep(clock, endMs).then(() => 0),
      };
      return probeExitCode(session, 500, clock).catch(() => "timeout");
    });
    await clock.run(3000);
    assert.deepEqual(await Promise.all(results), [0, "timeout"]);
  });
});
