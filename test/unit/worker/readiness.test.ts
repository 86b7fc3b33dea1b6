import type { HealthConfigInput } from "../../../src/gen/skep/HealthConfig.ts";
import type { HealthcheckConfig } from "../../../src/model/images/image-config.ts";
import { mergeHealthcheck } from "../../../src/worker/containers/resolve-config.ts";
import { listeningAddresses } from "../../../src/worker/executor/await-listening.ts";
import { planHealthCheck, withStartPeriod } from "../../../src/worker/executor/health-check.ts";
import { aTaskSpec } from "../../support/fakes/builders.ts";
import { having, table } from "../../support/tables.ts";

const times = {
  intervalMs: 1000,
  timeoutMs: 2000,
  retries: 7,
  startPeriodMs: 3000,
  startIntervalMs: 4000,
};
const unset = { intervalMs: 0, timeoutMs: 0, retries: 0, startPeriodMs: 0, startIntervalMs: 0 };
const test = ["CMD", "true"];

table(
  "the health check of a task",
  ([healthcheck, image]: [HealthConfigInput, HealthcheckConfig?]) =>
    planHealthCheck(
      aTaskSpec({ container: { healthcheck } }).container?.healthcheck ?? null,
      image,
    ),
  {
    "has Docker's defaults": [
      [{ test }],
      {
        args: ["true"],
        intervalMs: 30_000,
        timeoutMs: 30_000,
        retries: 3,
        startPeriodMs: 0,
        startIntervalMs: 5000,
      },
    ],
    "takes the image's settings": [[{}, { test, ...times }], { args: ["true"], ...times }],
    "takes the service's settings": [
      [
        {
          test,
          interval: { seconds: 1 },
          timeout: { seconds: 2 },
          retries: 7,
          startPeriod: { seconds: 3 },
          startInterval: { seconds: 4 },
        },
      ],
      having(times),
    ],
    "needs a command": [[{ test: ["CMD"] }], undefined],
  },
);

table(
  "the health check of a standalone container",
  ([own, image]: [typeof times, typeof times]) =>
    mergeHealthcheck({ test: [], ...own }, { test, ...image }),
  {
    "takes the image's settings": [[unset, times], { test, ...times }],
    "prefers its own": [[times, { ...unset, retries: 1 }], { test, ...times }],
  },
);

table("a least start period", (ms: number) => withStartPeriod({ args: [], ...times }, ms), {
  "leaves a longer one alone": [2000, having(times)],
  "extends a shorter one without slowing the probes": [
    9000,
    having({ startPeriodMs: 9000, startIntervalMs: 1000 }),
  ],
});

table(
  "the addresses at which port 80 is reached",
  (socket: string) => listeningAddresses(`  0: ${socket} 00000000:0000 0A 0`, 80),
  {
    "omit other ports": ["00000000:0051", []],
    "are loopback for any IPv4 address": ["00000000:0050", ["127.0.0.1"]],
    "are both loopbacks for any IPv6 address": [`${"0".repeat(32)}:0050`, ["127.0.0.1", "::1"]],
    "are a bound IPv4 address": ["0201000A:0050", ["10.0.1.2"]],
    "are a mapped one": ["0000000000000000FFFF00000201000A:0050", ["10.0.1.2"]],
    "are a bound IPv6 address": [
      "000000FD000000000000000002000000:0050",
      ["fd00:0000:0000:0000:0000:0000:0000:0002"],
    ],
  },
);
