import type { Damage } from "../../../../../../src/gen/skep/Damage.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import { completionCondition } from "../../../../../../src/model/releases.ts";
import {
  damageWarnings,
  withDamage,
  withDamageLeft,
} from "../../../../../../src/platform/deploys/manager/releases/damage.ts";
import { evaluateGoal } from "../../../../../../src/platform/deploys/manager/releases/evaluate-step.ts";
import {
  excusedSlots,
  releaseTermsOf,
} from "../../../../../../src/platform/deploys/manager/releases/release-terms.ts";
import { aNode, aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep, deployed, firstStep } from "./shop-releases.ts";

const two = { replicated: { replicas: 2 } };
const web = aService({ spec: aServiceSpec(two) });
const placeless = (slot: number) => task("PENDING", 900, "no suitable node", { slot });
const up = (slot: number) => task("RUNNING", 900, "", { slot });
const [dead, half, whole] = [
  [placeless(1), placeless(2)],
  [up(1), placeless(2)],
  [up(1), up(2)],
];
const viewOf = (tasks: Task[], given: ServiceInput = {}) =>
  stateWith({ node: [aNode()], service: [{ ...web, ...given }], task: tasks });
const update = (given: ReleaseStepInput = {}) => aStep(web, { action: "STEP_UPDATE", ...given });
const updateTo = (spec: ServiceSpecInput) => update({ spec: aServiceSpec(spec) });
const other = aStep(aNamedService("other"));
const paused = { updateStatus: { state: "UPDATE_PAUSED" } } as const;
const [partial, total] = [
  { broken: 1, working: 1 },
  { broken: 2, working: 0 },
];

table(
  "the damage that a new release excuses",
  ([tasks, steps, given]: [Task[], ReleaseStepInput[], ServiceInput?]) =>
    withDamage(viewOf(tasks, given), aRelease(1, { steps }).steps, nowMs)[0]?.damage,
  {
    "counts the broken and the working slots": [[half, [update()]], partial],
    "is none if all work": [[whole, [update()]], undefined],
    "may be total beside another change": [[dead, [update(), other]], total],
    "includes that of an unchanged service": [
      [dead, [update({ action: "STEP_KEEP" }), other]],
      total,
    ],
    "is none if the repair is the only change": [
      [dead, [update(), { ...other, action: "STEP_KEEP" }]],
      undefined,
    ],
    "is none for a removal": [[half, [update({ action: "STEP_REMOVE", spec: null })]], undefined],
    "is none for a migration": [
      [
        half,
        [update(), { ...other, dependsOn: [{ service: web.id, condition: completionCondition }] }],
      ],
      undefined,
    ],
    "is none with a new port": [
      [half, [updateTo({ endpoint: { ports: [{ publishedPort: 80 }] } })]],
      undefined,
    ],
    "is none with other data": [[half, [updateTo({ task: aTaskSpecMounting("data") })]], undefined],
    "is none for a stopped service": [[half, [update()], { stopped: true }], undefined],
    "is none if a paused update has broken a part": [[half, [update()], paused], undefined],
    "is total if that has broken all": [[dead, [update(), other], paused], total],
  },
);

table(
  "the damage after a successful release",
  (tasks: Task[]) =>
    withDamageLeft(
      viewOf(tasks),
      firstStep(aRelease(1, { steps: [update({ damage: partial })] })),
      nowMs,
    ).damage,
  {
    "is forgotten once all slots work": [whole, undefined],
    "stays while one is not ready": [[up(1)], having(partial)],
  },
);

table(
  "the warning about a broken service",
  (steps: ReleaseStepInput[]) => damageWarnings(aRelease(1, { steps }).steps),
  {
    "says that its change is not undone": [
      [update({ damage: partial })],
      having([/1 of 2 tasks working.*not undone/]),
    ],
    "is left out if its dependant does not change either": [
      [
        update({ damage: partial, action: "STEP_KEEP" }),
        { name: "app", dependsOn: [{ service: web.id }] },
      ],
      [],
    ],
  },
);

table(
  "the wait for a service that was broken",
  ([tasks, damage]: [Task[], Damage]) =>
    evaluateGoal(viewOf(tasks), web, "stable", {
      sinceMs: nowMs - 60_000,
      timeoutMs: 9_000,
      nowMs,
      damage,
    }).kind,
  {
    "ends if it is no worse": [[half, partial], "done"],
    "goes on while a task starts": [
      [[up(1), task("STARTING", 1, "", { slot: 2 })], total],
      "working",
    ],
    "watches a repaired slot for ten seconds": [
      [[up(1), task("RUNNING", 9, "", { slot: 2, status: { runningAt: ago(9) } })], partial],
      "working",
    ],
  },
);

table(
  "the slots that may stay broken",
  ([damage, slots]: [Damage | null, number]) => excusedSlots(damage, slots),
  {
    "are none without damage": [[null, 3], 0],
    "are all if none worked": [[total, 3], 3],
    "are as many as before": [[partial, 3], 1],
    "are fewer after scaling down": [[partial, 1], 0],
  },
);

const shopWeb = aNamedService("shop_web");
const rollingBack = { updateStatus: { state: "ROLLBACK_STARTED" } } as const;
const terms = having({ ignoresTraffic: true });

table(
  "the terms of a release for an update",
  ([given, service]: [ReleaseInput, ServiceInput?]) =>
    releaseTermsOf(
      stateWith({
        release: [aRelease(1, { ignoresTraffic: true, steps: [aStep(shopWeb)], ...given })],
      }),
      aService({ ...shopWeb, ...service }),
    ),
  {
    "hold while it is under way": [[{}], terms],
    "hold on the way back from its failure": [[{ state: "RELEASE_FAILED" }, rollingBack], terms],
    "end after that": [[{ state: "RELEASE_FAILED" }], undefined],
    "end with its success": [[deployed, rollingBack], undefined],
    "do not hold before the service's step": [
      [{ steps: [other, aStep(shopWeb, { begunAt: null })] }],
      undefined,
    ],
    "do not hold outside the stack": [[{}, web], undefined],
  },
);
