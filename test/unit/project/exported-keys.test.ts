import type { ContainerSpecJson, ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { containerKeys, deployFields } from "../../../src/project/export/export-fields.ts";
import { compact } from "../../../src/project/export/export-values.ts";
import { recursiveWordOf } from "../../../src/project/values/bind-recursive.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";

table(
  "the exported deploy section",
  (given: Parts<ServiceSpecJson>) =>
    deployFields(partOf({ Labels: {}, Mode: { Global: {} }, TaskTemplate: {}, ...given })),
  {
    "leaves out defaults": [
      { EndpointSpec: { Mode: "vip" }, UpdateConfig: { FailureAction: "pause" } },
      { mode: "global" },
    ],
    "names a global job": [{ Mode: { GlobalJob: {} } }, { mode: "global-job" }],
    "counts the completions of a job": [
      { Mode: { ReplicatedJob: { TotalCompletions: 2 } } },
      { mode: "replicated-job", replicas: 2 },
    ],
    "has durations in whole units": [
      { UpdateConfig: { Delay: 90e9 } },
      having({ update_config: { delay: "90s" } }),
    ],
    "has both kinds of generic resources": [
      {
        TaskTemplate: {
          Resources: {
            Reservations: {
              GenericResources: [
                { NamedResourceSpec: { Value: "a" } },
                { DiscreteResourceSpec: { Value: 2 } },
              ],
            },
          },
        },
      },
      having({
        resources: {
          reservations: {
            generic_resources: [
              { named_resource_spec: { value: "a" } },
              { discrete_resource_spec: { value: 2 } },
            ],
          },
        },
      }),
    ],
  },
);

table("an exported variable", (given: ContainerSpecJson) => containerKeys(given), {
  "has its whole value, or none": [
    { Env: ["A=b=c", "B"] },
    having({ environment: { A: "b=c", B: null } }),
  ],
});

table("exported fields", compact, {
  "include zero, but nothing empty": [{ a: 0, b: "", c: [] }, { a: 0 }],
});

table("the exported recursion of a bind mount", recursiveWordOf, {
  "is left out by default": [{}, undefined],
  "is named otherwise": [{ NonRecursive: true }, "disabled"],
});
