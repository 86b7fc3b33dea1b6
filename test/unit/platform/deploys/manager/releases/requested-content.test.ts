import type { CreateReleaseRequest } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import { contentOf } from "../../../../../../src/platform/deploys/manager/releases/content.ts";
import {
  carriedChanges,
  recordManualChange,
} from "../../../../../../src/platform/deploys/manager/releases/manual-changes.ts";
import { withUntouched } from "../../../../../../src/platform/deploys/manager/releases/untouched.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aNamedService, stateWith } from "../../../../../support/fakes/states.ts";
import {
  accepted,
  having,
  type Parts,
  partOf,
  refused,
  table,
} from "../../../../../support/tables.ts";
import { aRelease, aRequest, aStep, deployed } from "./shop-releases.ts";

const specOf = (name: string) => aNamedService(name).spec;
const requestWith = (given: Parts<CreateReleaseRequest>) =>
  partOf<CreateReleaseRequest>({
    stack: "shop",
    origin: null,
    services: [],
    keptServices: [],
    networks: [],
    secrets: [],
    configs: [],
    ...given,
  });

table(
  "a service that a deploy leaves as it runs",
  ([name, image]: [string, string]) =>
    withUntouched(
      stateWith({ service: [aNamedService(name)] }),
      requestWith({ untouchedServices: [name] }),
      completeObject("release", { steps: [{ name, image, buildKey: "key" }] }),
    ).services,
  {
    "keeps the key of its build": [
      ["shop_db", "registry.test/web:1"],
      having([{ buildKey: "key" }]),
    ],
    "loses it with another image": [["shop_db", "other"], having([{ buildKey: "" }])],
    "is never that of another stack": [["blog_db", ""], []],
  },
);

table(
  "the services of a release",
  (names: string[]) =>
    contentOf(
      requestWith({ services: names.map((name) => ({ spec: specOf(name), dependsOn: [] })) }),
      [],
    ),
  {
    "have their own names": [["shop_a", "shop_b"], accepted],
    "differ by more than case": [["shop_a", "shop_A"], refused(/defined twice/)],
    "belong to its stack": [["blog_a"], refused(/lacks the label/)],
  },
);

table(
  "a change by hand",
  ([name, fields]: [string, string[]]) => {
    const tx = stateWith({ release: [aRelease(1, { steps: [{ name: "shop_db" }] })] });
    recordManualChange(tx, "service", specOf(name), { user: "ann", fields }, 0);
    return tx.get("release", "shop/1")?.byHand?.changes;
  },
  {
    "is noted on the release": [["shop_db", ["Image"]], having([{ name: "shop_db", user: "ann" }])],
    "needs a changed field": [["shop_db", []], undefined],
    "is not noted for a service that no release has": [["shop_web", ["Image"]], undefined],
  },
);

const byHand = {
  changes: [{ kind: "service", name: "shop_db", fields: ["Container.Env[A]"], isCarried: true }],
};

table(
  "a variable that was set by hand",
  (name: string) =>
    carriedChanges(
      [aRelease(1, { ...deployed, byHand })],
      aRequest({ origin: { inputs: { basedOn: 1, changed: [name] } } }),
      partOf({ files: [] }),
    ),
  {
    "stays noted when another is set": ["B", having({ byHand })],
    "is forgotten when it is set itself": ["A", {}],
  },
);

const good = (number: number, name: string, ...others: ReleaseStepInput[]) =>
  aRelease(number, { ...deployed, steps: [aStep(aNamedService(name)), ...others] });
const leftOver = (number: number) =>
  aRelease(number, { state: "RELEASE_FAILED", steps: [{ isNotBack: true }] });

table(
  "a rollback without a number",
  (releases: Release[]) => contentOf(aRequest({ isRollback: true }), releases),
  {
    "passes a release that equals the present one": [
      [good(3, "b"), good(2, "b"), good(1, "a")],
      having({ rollbackTo: 1 }),
    ],
    "first undoes what a failure has left": [
      [leftOver(3), good(2, "b"), good(1, "a")],
      having({ rollbackTo: 2 }),
    ],
    "ignores an older failure": [
      [good(3, "b"), leftOver(2), good(1, "a")],
      having({ rollbackTo: 1 }),
    ],
    "omits services that its target removed": [
      [good(2, "b"), good(1, "a", { name: "old", action: "STEP_REMOVE" })],
      having({ services: [{ name: "a" }] }),
    ],
    "knows which services had completed": [
      [good(2, "b", { name: "a", hadCompleted: true }), good(1, "a")],
      having({ completed: ["a"] }),
    ],
  },
);
