import { imageLabel } from "../../../src/api/syntax/stack-label.ts";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { baseNames } from "../../../src/project/plan/build-order.ts";
import { movedTagLines } from "../../../src/project/plan/moved-tags.ts";
import { changesBetween, changesOfPlan } from "../../../src/project/plan/object-changes.ts";
import type { ServiceStep } from "../../../src/project/plan/plan-stack.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";

const spec = partOf<ServiceSpecJson>({ Name: "web", Labels: {}, Mode: {}, TaskTemplate: {} });

table(
  "the action for a service",
  (step: Parts<ServiceStep>) =>
    changesOfPlan(
      partOf({
        networks: [],
        secrets: [],
        configs: [],
        services: [{ spec, changes: [], ...step }],
      }),
      false,
    ).map(({ action }) => action),
  {
    "creates a new one": [{}, ["create"]],
    "is none without a change": [{ present: {} }, []],
    "updates a changed one": [{ present: {}, changes: [{}] }, ["update"]],
    "retries a failed job": [{ present: {}, runsAgain: true }, ["retry"]],
  },
);

const Networks = [
  { ID: "1", Name: "front" },
  { ID: "2", Name: "back" },
];
const releaseOn = (Target?: string) =>
  partOf<ReleaseJson>({
    Networks,
    Secrets: [],
    Configs: [],
    Services: [
      {
        Name: "web",
        ...(Target && { Spec: { ...spec, TaskTemplate: { Networks: [{ Target }] } } }),
      },
    ],
  });

table(
  "a service in a later release",
  (network: string | undefined) =>
    changesBetween(releaseOn("2"), releaseOn(network)).map(({ action }) => action),
  {
    "may name its network in place of the id": ["back", []],
    "is updated by another network": ["1", ["update"]],
    "is removed if it has no spec": [undefined, ["remove"]],
  },
);

const withImage = (Image: string) => ({
  ...spec,
  Labels: { [imageLabel]: "web:1" },
  TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { Image } },
});

table(
  "a tag",
  (image: string) =>
    movedTagLines(
      [{ name: "web", spec: withImage(image), present: { Spec: withImage("web:1@a") } }],
      new Map(),
    ),
  {
    "has moved if it has another digest": ["web:1@b", having([/the tag web:1 has moved/])],
    "has not if it has none": ["web:1", []],
  },
);

table("the base images of a Dockerfile", (text: string) => baseNames(text), {
  "take the default of a variable": [`FROM \${A:-base}`, ["base"]],
  "include no empty name": ["FROM $A", []],
  "keep an argument that a stage declares again": ["ARG A=base\nFROM $A\nARG A", ["base"]],
});
