import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import type { ControlClient } from "../../../src/gen/skep/Control.ts";
import type { ServiceInput } from "../../../src/gen/skep/Service.ts";
import { withMigratedResponses } from "../../../src/manager/migrations/leader-responses.ts";
import { rollbackTargetMigrations } from "../../../src/manager/migrations/rollback-targets.ts";
import { rollbackTargetOf } from "../../../src/model/specs/revisions.ts";
import type { UnaryApi } from "../../../src/rpc/api.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import { stateWith } from "../../support/fakes/states.ts";
import {
  unconvertedService,
  unconvertedSpec,
  unconvertedTask,
} from "../../support/released/unconverted.ts";
import { asyncTable, having, table } from "../../support/tables.ts";

const version = (image: string) => unconvertedSpec({ image });

table(
  "the rollback target of a failed update, beside a running task of web:1",
  (given: ServiceInput) => {
    const service = unconvertedService({
      spec: version("web:3"),
      previousSpec: version("web:2"),
      previousSpecVersion: { index: 2 },
      updateStatus: { state: "UPDATE_PAUSED" },
      ...given,
    });
    const first = { spec: version("web:1").task ?? null, specVersion: { index: 1 } };
    const tx = stateWith({ service: [service], task: [unconvertedTask(service, first)] });
    for (const change of rollbackTargetMigrations(tx)) change(tx);
    const migrated = must(tx.get("service", service.id), "the service");
    for (const change of rollbackTargetMigrations(tx)) change(tx);
    assert.equal(tx.get("service", service.id), migrated);
    const previous = migrated.revisionHistory?.revisions[0];
    return [rollbackTargetOf(migrated)?.task?.container?.image, previous?.specVersion?.index];
  },
  {
    "is recovered from the task": [{}, ["web:1", 1]],
    "stays if the task has it": [{ previousSpec: version("web:1") }, ["web:1", 2]],
    "stays if it is as old as the task": [{ previousSpecVersion: { index: 1 } }, ["web:2", 1]],
    "stays once it is recorded": [{ specHistory: {} }, ["web:2", 2]],
    "stays if a user has paused the update": [
      { updateStatus: { state: "UPDATE_PAUSED", message: "update paused on request" } },
      ["web:2", 2],
    ],
  },
);

type Api = UnaryApi<ControlClient>;

const service = unconvertedService({ spec: version("postgres:16") });
const task = unconvertedTask(service, { status: { state: "PENDING", err: "no suitable node" } });
const release = completeObject("release", { steps: [{ spec: service.spec }] });
const stored = { service, services: [service], task, tasks: [task], release, releases: [release] };

const spec = { task: { database: { isDatabase: true } } };
const newService = { spec, revisionHistory: { revisions: [{ number: 1 }] } };
const newTask = { status: { reason: { kind: "no-node" } } };
const newRelease = { steps: [{ spec }] };

asyncTable(
  "the response of a leader with unconverted objects",
  (method: keyof Api) => {
    const leader = { [method]: async () => stored } as unknown as Api;
    return withMigratedResponses(leader)[method]({});
  },
  {
    "has a converted service": ["getService", having({ service: newService })],
    "has one after a write": ["updateService", having({ service: newService })],
    "has converted services": ["listServices", having({ services: [newService] })],
    "has a task with its reason": ["getTask", having({ task: newTask })],
    "has tasks with their reasons": ["listTasks", having({ tasks: [newTask] })],
    "has a converted release": ["createRelease", having({ release: newRelease })],
    "has converted releases": ["listReleases", having({ releases: [newRelease] })],
  },
);
