import { must } from "../../../../../../src/base/assert.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { requestedPathsOf } from "../../../../../../src/model/handover/storages.ts";
import { completionCondition } from "../../../../../../src/model/releases.ts";
import { applyMove } from "../../../../../../src/platform/deploys/manager/releases/apply-move.ts";
import { stoppedEarly } from "../../../../../../src/platform/deploys/manager/releases/handovers.ts";
import {
  deployTargetSpecs,
  undoTargetSpecs,
} from "../../../../../../src/platform/storage/manager/handover/target-specs.ts";
import { storedValues } from "../../../../../../src/platform/variables/manager/stored.ts";
import { releaseWrites } from "../../../../../../src/platform/wiring/manager/control/release-writes.ts";
import { aNode, aService, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import {
  aFile,
  aNamedService,
  aTaskSpecMounting,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep, firstStep } from "./shop-releases.ts";

const specWith = (image: string) =>
  aTaskSpec({ container: { image }, restart: { condition: "RESTART_NONE" } });
const version = (image: string) => aNamedService("web", { task: specWith(image) });
const [former, web] = [version("web:1"), version("web:2")];
const update = (given: ReleaseStepInput = {}) =>
  aStep(web, { action: "STEP_UPDATE", before: former.spec, ...given });

function apply(kind: "begin" | "undo" | "end", fields: ReleaseInput, given: State = {}) {
  const tx = stateWith({
    node: [aNode()],
    service: [web],
    ...given,
    release: [aRelease(1, fields)],
  });
  const release = must(tx.get("release", "shop/1"), "the release");
  const calls: string[] = [];
  const note = (name: string) => () => {
    calls.push(name);
    return [];
  };
  const writes = {
    ...releaseWrites(),
    updateService: note("update"),
    rollBackService: note("return"),
    removeService: note("remove"),
    rollOutFile: () => ({ skipped: note("roll out")() }),
  };
  const move =
    kind === "undo" ? { kind, step: firstStep(release) } : { kind, steps: release.steps };
  applyMove(tx, release, move, { writes, nowMs, newId: () => "new" });
  const service = tx.get("service", web.id);
  return {
    calls,
    steps: tx.get("release", "shop/1")?.steps,
    image: service?.spec?.task?.container?.image,
    isStopped: Boolean(service?.stopped),
    values: [...storedValues(tx, "shop").values()],
  };
}

const open = update({ begunAt: null });
const undoing = { state: "RELEASE_UNDOING", failure: {} } as const;

table(
  "the step of a service that exists",
  (given: ReleaseInput) => apply("begin", { steps: [open], ...given }, { service: [former] }),
  {
    "updates it": [{}, having({ calls: ["update"] })],
    "rolls it back in a rollback": [{ rollbackTo: 1 }, having({ calls: ["return"] })],
    "may only record its spec": [
      { steps: [{ ...open, action: "STEP_RECORD" }] },
      having({ calls: [], image: "web:2" }),
    ],
    "is followed by the next one": [
      { steps: [open, aStep(aNamedService("db"), { begunAt: null })] },
      having({ steps: [{ serviceId: "web" }, { serviceId: "new" }] }),
    ],
  },
);

const taskIn = (state: TaskState) => ({
  task: [task(state, 1, "", { serviceId: web.id, spec: specWith("web:2") })],
});
const recorded = having({ calls: [], image: "web:1" });
const returned = having({ calls: ["return"], isStopped: false });
const db = aNamedService("db", { task: aTaskSpecMounting("data") });
const ofDb = { serviceId: db.id, spec: aTaskSpecMounting("data") };

table(
  "a service whose step is undone",
  ([steps, given]: [ReleaseStepInput[], State?]) => apply("undo", { ...undoing, steps }, given),
  {
    "is rolled back": [[[update()], taskIn("COMPLETE")], returned],
    "is removed if it is new": [[[aStep(web)], taskIn("RUNNING")], having({ calls: ["remove"] })],
    "stays if it may be setting up its data": [
      [[aStep(db)], { service: [db], task: [aTask(ofDb)] }],
      having({ calls: [] }),
    ],
    "is removed if that has crashed": [
      [[aStep(db)], { service: [db], task: [task("FAILED", 9, "", ofDb), aTask(ofDb)] }],
      having({ calls: ["remove"] }),
    ],
    "stays after a retry": [[[update({ action: "STEP_RETRY" })]], having({ calls: [] })],
    "keeps a spec from somebody else": [
      [[update()], { service: [version("web:3")] }],
      having({ calls: [], steps: [{ isNotBack: true }] }),
    ],
    "stays if its update has not begun": [
      [[open]],
      having({ calls: [], steps: [{ isNotBack: undefined }] }),
    ],
    "stays if its removal has not begun": [
      [[{ ...open, action: "STEP_REMOVE", spec: null }]],
      having({ steps: [{ serviceId: "web", isNotBack: undefined }] }),
    ],
    "does not repeat a migration": [
      [[update(), { dependsOn: [{ service: web.id, condition: completionCondition }] }]],
      recorded,
    ],
    "does not repeat a script that had completed": [
      [[update({ hadCompleted: true })], taskIn("FAILED")],
      recorded,
    ],
    "stops that script if it still runs": [
      [[update({ hadCompleted: true })], taskIn("RUNNING")],
      having({ calls: [], image: "web:1", steps: [{ stoppedRun: true }] }),
    ],
  },
);

const file = { table: "secret", name: "key", id: "id-key", beforeId: "v1" };
const variable = { origin: { inputs: { stored: { A: "1" }, changed: ["A"] } } };
const damage = { broken: 1 };

table(
  "the end of a release",
  (given: ReleaseInput) => apply("end", given, { secret: [aFile("key")], ...taskIn("RUNNING") }),
  {
    "gives a changed secret to other services": [
      { files: [file] },
      having({ calls: ["roll out"] }),
    ],
    "does not for a deployer with limited rights": [
      { files: [file], isLimited: true },
      having({ calls: [] }),
    ],
    "stores its variables": [variable, having({ values: ["1"] })],
    "stores none after a failure": [{ ...variable, ...undoing }, having({ values: [] })],
    "forgets damage that is repaired": [
      { steps: [update({ damage })] },
      having({ steps: [{ damage: undefined }] }),
    ],
    "keeps it for the way back": [
      { ...undoing, steps: [update({ damage, undoneAt: ago(0) })] },
      having({ steps: [{ damage }] }),
    ],
  },
);

const barred = aService({ ...db, handover: { yielded: requestedPathsOf(db.spec) } });

table(
  "whether a service must get its data back",
  ([service, step]: [Service, ReleaseStepInput?]) =>
    stoppedEarly(
      stateWith({ service: [service] }),
      aRelease(1, { steps: [aStep(db, { begunAt: null, ...step })] }),
    ) !== undefined,
  {
    "after it has yielded it": [[barred], true],
    "if it still has it": [[db], false],
    "if it had yielded it before the release": [[barred, { wasBarred: true }], false],
    "once its step is undone": [[barred, { undoneAt: ago(0) }], false],
    "if it is gone": [[web], false],
  },
);

table(
  "the goals of a handover, ahead and back",
  (step: ReleaseStepInput) => {
    const { steps } = aRelease(1, { steps: [update(step)] });
    return [deployTargetSpecs(steps).get(web.id), undoTargetSpecs(steps).get(web.id)];
  },
  {
    "are the new and the former spec": [{}, [web.spec, former.spec]],
    "are none for an unchanged service": [
      { action: "STEP_KEEP", begunAt: null },
      [undefined, undefined],
    ],
    "give nothing back to one that had no data": [{ wasBarred: true }, [web.spec, null]],
  },
);
