import { must } from "../../../../../../src/base/assert.ts";
import { ClusterError } from "../../../../../../src/base/errors.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import { applyMove } from "../../../../../../src/platform/deploys/manager/releases/apply-move.ts";
import { releaseWrites } from "../../../../../../src/platform/wiring/manager/control/release-writes.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, refused, table } from "../../../../../support/tables.ts";
import { ago, nowMs } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep, firstStep, ofStack } from "./shop-releases.ts";

const [web, db] = [aNamedService("web"), aNamedService("db", { task: aTaskSpecMounting("data") })];
const refusal = new ClusterError("INVALID_ARGUMENT", "no port");
const bug = new TypeError("a bug");
const undoing = { state: "RELEASE_UNDOING", failure: { message: "it broke" } } as const;

function apply(kind: "begin" | "undo" | "end", fields: ReleaseInput, given: State, error?: Error) {
  const tx = stateWith({ ...given, release: [aRelease(1, fields)] });
  const release = must(tx.get("release", "shop/1"), "the release");
  const fail = () => {
    throw error;
  };
  const writes = { ...releaseWrites(), ...(error && { createService: fail, rollOutFile: fail }) };
  const move =
    kind === "undo" ? { kind, step: firstStep(release) } : { kind, steps: release.steps };
  applyMove(tx, release, move, { writes, nowMs, newId: () => "new" });
  return {
    ...tx.get("release", "shop/1"),
    services: [...tx.all("service")],
    secretId: tx.byName("secret", "key")?.id,
  };
}

table(
  "the beginning of steps",
  ([steps, error]: [ReleaseStepInput[], Error?]) =>
    apply("begin", { steps: steps.map((step) => ({ ...step, begunAt: null })) }, {}, error),
  {
    "records the new service": [
      [[aStep(web)]],
      having({
        steps: [{ serviceId: "new", begunAt: ago(0), spec: { annotations: { name: "web" } } }],
        services: [{ id: "new" }],
      }),
    ],
    "passes the removal of a service that is gone": [
      [[aStep(web, { action: "STEP_REMOVE", spec: null })]],
      having({ failure: null, steps: [{ begunAt: ago(0) }] }),
    ],
    "stops at the first refusal": [
      [[aStep(web), aStep(db)], refusal],
      having({
        state: "RELEASE_UNDOING",
        failure: { message: "service web was refused: no port" },
      }),
    ],
    "does not hide a programming error": [[[aStep(web)], bug], refused(/a bug/)],
  },
);

const removal = aStep(db, { action: "STEP_REMOVE", spec: null, before: db.spec });

table(
  "the undoing of a step",
  ([step, error]: [ReleaseStepInput, Error?]) =>
    apply("undo", { ...undoing, steps: [step] }, {}, error),
  {
    "brings a removed service back": [
      [removal],
      having({
        steps: [{ serviceId: "new", undoneAt: ago(0), isNotBack: undefined }],
        services: [{ id: "new" }],
      }),
    ],
    "leaves it stopped if it was": [
      [{ ...removal, wasStopped: true }],
      having({ services: [{ stopped: true }] }),
    ],
    "keeps it from the data that it had given up": [
      [{ ...removal, wasBarred: true }],
      having({ services: [{ handover: { yielded: [/data/] } }] }),
    ],
    "creates none that was gone before its removal": [
      [{ ...removal, before: null }],
      having({ services: [], failure: { message: "it broke" } }),
    ],
    "creates none that a user has removed": [
      [aStep(db, { action: "STEP_UPDATE", before: db.spec })],
      having({ services: [], steps: [{ undoneAt: ago(0) }] }),
    ],
    "adds a refusal to the failure": [
      [removal, refusal],
      having({
        steps: [{ isNotBack: true }],
        failure: { message: "it broke; service db could not go back: no port" },
      }),
    ],
    "does not hide a programming error": [[removal, bug], refused(/a bug/)],
  },
);

const aJob = (image: string, totalCompletions: number) =>
  aNamedService("job", { task: { container: { image } }, replicatedJob: { totalCompletions } });

table(
  "a job whose deploy is undone",
  ([earlier, present]: [number, number]) => {
    const job = aJob("job:2", present);
    const step = aStep(job, { action: "STEP_UPDATE", before: aJob("job:1", earlier).spec });
    const [undone] = apply("undo", { ...undoing, steps: [step] }, { service: [job] }).services;
    return [undone?.spec, undone?.lastRun?.spec?.replicatedJob?.totalCompletions];
  },
  {
    "gets its former spec, but no further replica in its run": [
      [2, 1],
      [aJob("job:1", 2).spec, 1],
    ],
    "keeps the replicas that its run has gained": [
      [1, 2],
      [aJob("job:1", 1).spec, 2],
    ],
  },
);

table(
  "the end of a release that has changed a secret",
  ([fields, id, error]: [ReleaseInput, string, Error?]) =>
    apply(
      "end",
      { ...fields, files: [{ table: "secret", name: "key", id: "v2", beforeId: "v1" }] },
      {
        secret: [
          { id: "v1", spec: ofStack("key"), superseded: ago(9) },
          { id, spec: ofStack("key") },
        ],
      },
      error,
    ),
  {
    "restores the former version after a failure": [
      [undoing, "v2"],
      having({ state: "RELEASE_FAILED", secretId: "v1" }),
    ],
    "keeps a version that a user has set since": [[undoing, "v3"], having({ secretId: "v3" })],
    "succeeds although another service refuses it": [
      [{}, "v2", refusal],
      having({ state: "RELEASE_DEPLOYED", secretId: "v2" }),
    ],
    "does not hide a programming error": [[{}, "v2", bug], refused(/a bug/)],
  },
);
