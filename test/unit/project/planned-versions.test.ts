import { imageLabel } from "../../../src/api/syntax/stack-label.ts";
import type {
  ContainerSpecJson,
  ServiceSpecJson,
  TaskSpecJson,
} from "../../../src/api/wire/service.ts";
import { withChangedSecrets } from "../../../src/project/plan/file-versions.ts";
import { movedTagLines, neverPulledLines } from "../../../src/project/plan/moved-tags.ts";
import {
  hasChanges,
  type ServiceStep,
  type StackPlan,
  withCurrentReplicas,
} from "../../../src/project/plan/plan-stack.ts";
import { diffText, placementText } from "../../../src/project/plan/print-diff.ts";
import {
  type BuiltImage,
  imageChoices,
  type ResolveImage,
  withKnownImage,
  withPinnedImage,
} from "../../../src/project/plan/resolve-images.ts";
import { manualChangeFindings } from "../../../src/project/undo-checks/manual-changes.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";
import { readUp } from "./semantics/read-up.ts";

const specOf = (ContainerSpec: Parts<ContainerSpecJson>, tag = "x") =>
  partOf<ServiceSpecJson>({
    Name: "s_a",
    Labels: { [imageLabel]: tag },
    Mode: {},
    TaskTemplate: { ContainerSpec },
  });
const planOf = (given: Parts<StackPlan>) =>
  partOf<StackPlan>({
    networks: [],
    secrets: [],
    configs: [],
    services: [],
    orphans: [],
    ...given,
  });
const File = { Name: "k", UID: "0", GID: "0", Mode: 0o444 };
const withSecret = specOf({ Secrets: [{ SecretName: "k", SecretID: "1", File }] });
const withConfig = specOf({ Configs: [{ ConfigName: "c", ConfigID: "1", File }] });
const running = (spec: ServiceSpecJson) => ({ spec, present: { Spec: spec } });
const renewed = having([{ before: /1/, after: "(new version)" }]);

table(
  "the changes of a service by new data",
  ([step, ...names]: [Parts<ServiceStep>, ...string[]]) =>
    withChangedSecrets(
      planOf({
        secrets: [{ request: { Name: "k" }, action: "check" }],
        configs: [{ request: { Name: "c" }, action: "changed" }],
        services: [{ changes: [], ...step }],
      }),
      names,
    ).services[0]?.changes,
  {
    "name a secret's new version": [[running(withSecret), "k"], renewed],
    "name a config's new version": [[running(withConfig)], renewed],
    "are none for the same data": [[running(withSecret)], []],
    "are none for a new service": [[{ spec: withSecret }, "k"], []],
    "keep the other changes": [
      [{ ...running(withSecret), changes: [{ field: "User" }] }],
      [{ field: "User" }],
    ],
  },
);

const plain = specOf({ Image: "x" });
const pinned = specOf({ Image: "x@sha256:1" });
const built = { id: "sha256:2", key: "", architecture: "" };
const images = new Map([["built", built]]);
const modelWith = (policy: string) => readUp([`pull_policy: ${policy}`]).model;

table(
  "an image for which no registry is asked",
  (own: BuiltImage | undefined) => withKnownImage(plain, undefined, "never", own)?.TaskTemplate,
  {
    "keeps its tag": [undefined, plain.TaskTemplate],
    "has the digest of its build": [built, { ContainerSpec: { Image: "x@sha256:2" } }],
    "has the platform of its build": [
      { ...built, architecture: "arm64" },
      having({ Placement: { Platforms: [{ Architecture: "arm64" }] } }),
    ],
    "has no digest in a dry run": [{ ...built, id: "" }, plain.TaskTemplate],
  },
);

table(
  "an image whose registry is silent",
  (current: ServiceSpecJson) => withPinnedImage(plain, current, plain),
  {
    "keeps the digest that runs": [pinned, pinned],
  },
);

table(
  "pull_policy: missing",
  (given: ResolveImage) => imageChoices("s", modelWith("missing"), given)(plain),
  {
    "narrows the default": ["always", "changed"],
    "yields to another choice": ["never", "never"],
  },
);

table(
  "no tag has moved",
  ([Spec, tag]: [ServiceSpecJson, string]) =>
    movedTagLines(
      [{ name: "s_a", spec: specOf({ Image: `${tag}@sha256:2` }, tag), present: { Spec } }],
      images,
    ),
  {
    "if the file names another": [[pinned, "y"], []],
    "if the image is built": [[specOf({ Image: "built@sha256:1" }, "built"), "built"], []],
    "if it had no digest": [[plain, "x"], []],
  },
);

table(
  "the note that nodes still pull",
  ([policy, step]: [string, Parts<ServiceStep>]) =>
    neverPulledLines("s", [partOf(step)], { model: modelWith(policy), images }).length,
  {
    "is given for a new image": [["never", { spec: plain }], 1],
    "is not repeated": [["never", running(plain)], 0],
    "is not for a built image": [["never", { spec: specOf({}, "built") }], 0],
    "is not for another policy": [["missing", { spec: plain }], 0],
  },
);

table("a plan has changes", (given: Parts<StackPlan>) => hasChanges(planOf(given), false), {
  "with only a new network": [{ networks: [{}] }, true],
  "with only a changed config": [{ configs: [{ action: "changed" }] }, true],
});

table(
  "the mode of an autoscaled service",
  (Mode: ServiceSpecJson["Mode"]) =>
    withCurrentReplicas(
      { ...plain, Mode, Labels: { "skep.autoscale": "min=2,max=4,cpu=70" } },
      undefined,
    ).Mode,
  {
    "has replicas within the bounds": [
      { Replicated: { Replicas: 9 } },
      { Replicated: { Replicas: 4 } },
    ],
    "stays global": [{ Global: {} }, { Global: {} }],
  },
);

table(
  "a service in a diff",
  (step: Parts<ServiceStep>) =>
    diffText(planOf({ services: [{ name: "s_a", changes: [], ...step }] }), false),
  {
    "runs again after a failure": [
      { ...running(plain), runsAgain: true },
      /has failed, and runs again/,
    ],
    "gets a field without a value": [
      { ...running(plain), changes: [{ field: "Init", after: "(present)" }] },
      "~ service s_a\n    + init",
    ],
    "shows no internal fields if it is new": [
      { spec: withSecret },
      /^\+ service s_a(?!.*(\+ Name|com\.docker|\(present\)))/s,
    ],
  },
);

table(
  "a user that was changed by hand",
  (TaskTemplate: Parts<TaskSpecJson>) =>
    manualChangeFindings(
      [
        partOf({
          Kind: "service",
          Name: "s_a",
          At: "",
          User: "bob",
          Fields: ["TaskTemplate.ContainerSpec.User"],
        }),
      ],
      partOf({
        Services: [
          { Name: "s_b" },
          { Name: "s_a", PreviousSpec: specOf({ User: "hand" }), Spec: { ...plain, TaskTemplate } },
        ],
      }),
    ),
  {
    "is reported if the release changes it": [
      { ContainerSpec: { User: "file" } },
      having([{ text: /bob.*service s_a: user$/ }]),
    ],
    "is not reported if it stays": [{ ContainerSpec: { User: "hand" } }, []],
  },
);

table(
  "the tasks of a dry run",
  (Count: number) =>
    placementText(
      partOf({
        Services: [
          {
            Name: "a",
            Refusal: "",
            Warnings: [],
            VolumeNotes: [],
            Tasks: [{ Hostname: "n" }],
            Unplaced: [{ Count, Explanation: "full" }],
          },
        ],
      }),
    ),
  {
    "are counted in singular and plural": [2, /1 new task\n.*2 tasks could not/],
  },
);
