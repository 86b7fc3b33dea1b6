import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { hasSpec } from "../../../../../../src/platform/deploys/manager/releases/evaluate-step.ts";
import { aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { aTaskSpecMounting } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "a service has the spec of its step",
  (given: ServiceSpecInput) => hasSpec(aService(), aServiceSpec(given)),
  {
    "with other replicas": [{ replicated: { replicas: 2 } }, true],
    "not with other tasks": [{ task: aTaskSpecMounting("data") }, false],
    "not with other ports": [{ endpoint: { ports: [{ targetPort: 80 }] } }, false],
  },
);
