import assert from "node:assert/strict";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { startPeriodMs } from "../../../../src/manager/orchestrator/start-period.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { evaluateService } from "../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

const specOf = (image: string, readOnly = false) =>
  aTaskSpec({
    container: { image, mounts: [{ type: "VOLUME", source: "db", target: "/db", readOnly }] },
  });
const [present, other] = [specOf("db:2"), specOf("db:1")];
const slow = (seconds: number) =>
  seconds > 0 && { reason: { kind: "slow-start", allowedMs: seconds * 1000 } };
const ran = (spec = present, seconds = 0): TaskInput => ({
  spec,
  status: { state: "FAILED", runningAt: toTimestamp(1), ...slow(seconds) },
});
const failed = (spec = present, seconds = 0): TaskInput => ({
  spec,
  status: { state: "FAILED", ...slow(seconds) },
});

describe("the start period of a task with data", () => {
  const cases: [name: string, before: TaskInput[], seconds: number, service?: ServiceInput][] = [
    ["in a first deploy", [], 300, { isReleased: true }],
    ["in a new service of Docker's kind", [], 0],
    ["after a crash or a power cut", [ran()], 300],
    ["after a forced update", [ran({ ...present, forceUpdate: 7 })], 300],
    ["after five minutes were too short", [ran(), failed(present, 325)], 650],
    ["after the time of its check was too short", [failed(present, 25)], 50],
    ["after a crash amid a long recovery", [{ ...failed(), startPeriodMs: 650_000 }], 650],
    ["once a start has been quick again", [failed(present, 900), ran()], 300],
    [
      "in a VOLUME of its image",
      [ran(aTaskSpec())],
      300,
      { spec: aServiceSpec({ task: aTaskSpec() }), kept: { volumes: [{ name: "db" }] } },
    ],
    ["at most", [failed(present, 80_000)], 86_400],
    ["for a new version", [ran(other)], 0],
    ["for a new version of a broken service", [failed(other, 900)], 0],
    ["for a new version whose data loads slowly", [ran(other, 45)], 90],
    ["when a bad version is undone", [ran(), failed(other, 25)], 300],
    [
      "if it only reads",
      [ran(specOf("db:2", true))],
      0,
      { spec: aServiceSpec({ task: specOf("db:2", true) }) },
    ],
  ];
  for (const [name, before, seconds, given] of cases) {
    it(`is ${seconds} s ${name}`, () => {
      const service = aService({ spec: aServiceSpec({ task: present }), ...given });
      assert.equal(
        startPeriodMs(
          service,
          before.map((task) => aTask(task)),
        ),
        seconds * 1000,
      );
    });
  }

  it("fails a deploy when five minutes have passed in vain, without waiting for further attempts", () => {
    const blamed = [50, 325].map((seconds) => {
      const { store, seed, clock } = createMemoryStore();
      const service = aService({ id: "db", spec: aServiceSpec({ task: present }) });
      const place = { id: "t", serviceId: "db", slot: 1, specVersion: service.specVersion };
      seed(
        "task",
        aTask({ ...failed(present, seconds), ...place, startPeriodMs: (seconds - 25) * 1000 }),
      );
      return evaluateService(store.view(), service, clock.now()).failed?.id;
    });
    assert.deepEqual(blamed, [undefined, "t"]);
  });
});
