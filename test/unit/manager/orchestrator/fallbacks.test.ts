import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { fallbackOf } from "../../../../src/manager/orchestrator/updates/stand-in.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../support/fakes/builders.ts";
import { partOf, table } from "../../../support/tables.ts";

const second = { specVersion: { index: 2 } };
const task = aTaskSpec({ container: { image: "web:2" } });
const ran = { state: "RUNNING", runningAt: { seconds: 1 } } as const;

table(
  "the task that a slot falls back to",
  ({ next, service }: { next?: TaskInput; service?: ServiceInput }) =>
    fallbackOf(
      aService({ ...second, spec: aServiceSpec({ task }), ...service }),
      partOf({
        key: { slot: 1, nodeId: "" },
        tasks: [
          aTask({ id: "old", status: ran }),
          aTask({ ...second, spec: task, status: { state: "PENDING" }, ...next }),
        ],
      }),
    )?.id,
  {
    "is the old one while its successor waits": [{}, "old"],
    "is the old one if its successor was rejected": [
      { next: { status: { state: "REJECTED" } } },
      "old",
    ],
    "is none once its successor has run": [{ next: { status: ran } }, undefined],
    "is never of the present version, whatever its spec": [
      { next: { status: ran, spec: aTaskSpec() } },
      undefined,
    ],
    "is none if the spec asks for the same": [{ service: { spec: aServiceSpec() } }, undefined],
    "is none for a job": [
      { service: { spec: aServiceSpec({ task, replicatedJob: {} }) } },
      undefined,
    ],
  },
);
