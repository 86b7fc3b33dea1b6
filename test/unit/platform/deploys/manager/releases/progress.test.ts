import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const nowMs = 1_700_000_000_000;
const begunAt = toTimestamp(nowMs);
const step = (name: string, given: ReleaseStepInput = {}): ReleaseStepInput => ({
  name,
  serviceId: name,
  spec: aNamedService(name).spec,
  action: "STEP_UPDATE",
  ...given,
});
const after = (name: string) => step(name, { serviceId: "", dependsOn: [{ service: "db" }] });
const undone = (given: ReleaseStepInput): ReleaseInput => ({
  state: "RELEASE_UNDOING",
  failure: {},
  steps: [step("db", { begunAt, undoneAt: begunAt, ...given })],
});
const world: State = {
  service: [aNamedService("db"), aNamedService("off", {}, { stopped: true })],
  task: [
    aTask({
      serviceId: "db",
      nodeId: "",
      status: { state: "PENDING", err: "no suitable node", timestamp: begunAt },
    }),
  ],
};

table(
  "the progress of a release",
  (given: ReleaseInput) =>
    progressOf(
      completeObject("release", {
        state: "RELEASE_DEPLOYING",
        timeoutMs: 60_000,
        meta: { createdAt: begunAt },
        ...given,
      }),
      stateWith(world),
      nowMs,
    ),
  {
    "has only services that it starts": [
      {
        steps: (["STEP_KEEP", "STEP_RECORD", "STEP_REMOVE"] as const).map((action) =>
          step(action, { action }),
        ),
      },
      [],
    ],
    "is done after its end": [
      { state: "RELEASE_DEPLOYED", steps: [step("gone")] },
      having([{ state: "done", note: "", wantedTasks: 0 }]),
    ],
    "says what the next step waits for": [
      {
        steps: [
          step("db", { begunAt }),
          step("old", { action: "STEP_REMOVE" }),
          after("web"),
          after("last"),
        ],
      },
      having([
        { state: "working", wantedTasks: 1, note: /no suitable node/ },
        { state: "waiting", note: "for db" },
        { note: "" },
      ]),
    ],
    "adds the trouble of an unchanged service": [
      { steps: [step("db", { action: "STEP_KEEP" }), after("web")] },
      having([{ note: /^for db: .*no suitable node/ }]),
    ],
    "follows an update on its way back": [undone({}), having([{ state: "working" }])],
    "follows a removed service that returns": [
      undone({ action: "STEP_REMOVE" }),
      having([{ state: "working" }]),
    ],
    "says that a new service stays": [
      undone({ action: "STEP_CREATE" }),
      having([{ state: "stays" }]),
    ],
    "lacks a step that is not undone": [undone({ undoneAt: null }), []],
    "lacks a service that had completed": [undone({ hadCompleted: true }), []],
    "lacks a stopped service": [undone({ name: "off", serviceId: "off" }), []],
    "lacks one that is gone": [undone({ name: "gone", serviceId: "gone" }), []],
  },
);
