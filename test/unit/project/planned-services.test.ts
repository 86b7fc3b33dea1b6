import type { DryRunServiceJson } from "../../../src/api/wire/dry-run.ts";
import type { ServiceStep } from "../../../src/project/plan/plan-stack.ts";
import { diffText, noReplacementLine } from "../../../src/project/plan/print-diff.ts";
import { releaseContent } from "../../../src/project/plan/release-request.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import type { Parts } from "../../support/tables.ts";
import { having, partOf, table } from "../../support/tables.ts";

const nothing = { networks: [], secrets: [], configs: [], orphans: [] };
const web = {
  name: "web",
  spec: { Name: "web", Labels: { from: "file" }, TaskTemplate: {} },
  dependsOn: [],
  changes: [{ field: "Replicas", before: "1", after: "2" }],
};
const present = { Spec: { Name: "web", Labels: { from: "cluster" } } };
const kept = { Name: "web", Tasks: [{ Kept: true }] };

table(
  "the promise that no task is replaced",
  (placement: Parts<DryRunServiceJson>[]) =>
    diffText(
      partOf({ ...nothing, services: [{ ...web, present }] }),
      false,
      partOf<DryRunServiceJson[]>(placement),
    ).includes(noReplacementLine),
  {
    "is given if all tasks are kept": [[{ Name: "db" }, kept], true],
    "does not follow from another service": [[{ ...kept, Name: "db" }], false],
    "is not given with a new task": [
      [{ ...kept, Tasks: [{ Kept: true }, { Kept: false }] }],
      false,
    ],
    "is not given with an unplaced task": [[{ ...kept, Unplaced: [{ Count: 1 }] }], false],
  },
);

table(
  "a service in the request for a release",
  (given: Parts<ServiceStep>) => {
    const sources = [{ file: "f", text: "services: {web: {image: web}}" }];
    const { model } = readStack(sources, "/p", () => undefined, { readBytes: () => undefined });
    return releaseContent("s", partOf({ ...nothing, services: [{ ...web, ...given }] }), {
      model,
      images: new Map(),
    }).Services?.[0];
  },
  {
    "waits only for dependencies with a condition": [
      { dependsOn: [{ service: "db", condition: "service_healthy" }, { service: "cache" }] },
      having({ DependsOn: [{ Service: "db", Condition: "service_healthy" }] }),
    ],
    "has the file's spec after a change": [{ present }, having({ Spec: web.spec })],
    "keeps the cluster's spec otherwise": [
      { present, changes: [] },
      having({ Spec: present.Spec }),
    ],
  },
);
