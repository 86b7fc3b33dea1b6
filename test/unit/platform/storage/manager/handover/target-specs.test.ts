import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import { targetSpecsOf } from "../../../../../../src/platform/storage/manager/handover/target-specs.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";
import { aRelease, aStep } from "../../../deploys/manager/releases/shop-releases.ts";

const mounting = (volume: string) => aNamedService("db", { task: aTaskSpecMounting(volume) });
const [earlier, later] = [mounting("old"), mounting("new")];
const [deploying, undoing] = ["RELEASE_DEPLOYING", "RELEASE_UNDOING"] as const;

table(
  "the spec to which a release leads a service",
  ([state, given]: [Release["state"], ReleaseStepInput]) => {
    const steps = [aStep(later, { action: "STEP_UPDATE", before: earlier.spec, ...given })];
    return targetSpecsOf(stateWith({ release: [aRelease(1, { state, steps })] }), "shop").get("db");
  },
  {
    "is the new one, even before its turn": [[deploying, { begunAt: null }], later.spec],
    "is none if it is removed": [[deploying, { action: "STEP_REMOVE", spec: null }], null],
    "is not set if it is kept": [[deploying, { action: "STEP_KEEP" }], undefined],
    "is the former one in an undo": [[undoing, {}], earlier.spec],
    "is none in the undo of its creation": [[undoing, { before: null }], null],
    "is none in an undo if it had given up its data": [[undoing, { wasBarred: true }], null],
    "is not set in an undo before its turn": [[undoing, { begunAt: null }], undefined],
    "is not set after a success": [["RELEASE_DEPLOYED", {}], undefined],
    "is not set after a failure": [["RELEASE_FAILED", {}], undefined],
  },
);
