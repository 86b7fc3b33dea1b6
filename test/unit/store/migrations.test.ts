import assert from "node:assert/strict";
import { createReadStream, readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { must } from "../../../src/base/assert.ts";
import type { Service, ServiceInput } from "../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import type { TaskStatusInput } from "../../../src/gen/skep/TaskStatus.ts";
import { isTaskDirty } from "../../../src/manager/orchestrator/dirty.ts";
import { nodesOf } from "../../../src/manager/orchestrator/node-list.ts";
import { withUpdatedSpec } from "../../../src/manager/orchestrator/revisions/replace-spec.ts";
import { rolloutStateOf } from "../../../src/manager/orchestrator/rollout-state.ts";
import { readBackup } from "../../../src/manager/recovery/backup.ts";
import { revisionsWithSpecs, rollbackTargetOf } from "../../../src/model/specs/revisions.ts";
import { sameServiceSpec, sameTaskSpec } from "../../../src/model/specs/same-specs.ts";
import { deepFreeze } from "../../../src/store/deep-freeze.ts";
import { createMigrate, migrateService } from "../../../src/store/migrations/migrate.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import { type ObjectOf, type TableName, tableNames } from "../../../src/store/objects.ts";
import { omitStoredSpecs } from "../../../src/store/revision-specs.ts";
import { SharingCodec } from "../../../src/store/sharing-codec.ts";
import { readSnapshot, writeSnapshot } from "../../../src/store/snapshot.ts";
import { aServiceSpec } from "../../support/fakes/builders.ts";
import { createBareStore } from "../../support/fakes/memory-proposer.ts";
import { stateWith } from "../../support/fakes/states.ts";
import { releases } from "../../support/released/released-build.ts";
import {
  unconvertedService,
  unconvertedServices,
  unconvertedSpec,
  unconvertedTask,
} from "../../support/released/unconverted.ts";
import { having, table } from "../../support/tables.ts";
import { releasedFolder } from "../../support/testdata.ts";

const migrate = createMigrate();
const converted = (given: ServiceInput) => migrateService(unconvertedService(given));
const postgres = unconvertedSpec({ image: "postgres:16" });
const asDatabase = { task: { database: { isDatabase: true, engine: "postgres" } } };
const binding = (source: string) =>
  unconvertedSpec({ mounts: [{ type: "BIND", source, target: "/data" }] });

table("the classification of a service's specs", converted, {
  "is added to the current one": [{ spec: postgres }, having({ spec: asDatabase })],
  "is added to the previous one": [
    { previousSpec: postgres },
    having({ previousSpec: asDatabase, spec: { task: { database: { isDatabase: false } } } }),
  ],
  "is added to the fallback": [
    { specHistory: { fallback: postgres } },
    having({ specHistory: { fallback: asDatabase } }),
  ],
  "is added to a revision": [
    { revisionHistory: { revisions: [{ number: 1, spec: postgres }, { number: 2 }] } },
    having({ revisionHistory: { revisions: [{ spec: asDatabase }, { spec: null }] } }),
  ],
  "stays if it is recorded": [
    { spec: { task: { ...postgres.task, database: { isDatabase: false } } } },
    having({ spec: { task: { database: { isDatabase: false } } } }),
  ],
});

table(
  "whether a task of postgres is a database",
  (given: TaskInput) =>
    migrate("task", unconvertedTask(unconvertedService({ spec: postgres }), given)).spec?.database
      ?.isDatabase,
  {
    "follows from its spec": [{}, true],
    "follows from its service's label": [
      { serviceAnnotations: { labels: { "skep.database": "false" } } },
      false,
    ],
    "is denied for the run of a job": [{ jobIteration: { index: 0 } }, false],
    "is not asked without a container": [{ spec: {} }, undefined],
  },
);

table(
  "the mounts that fail over",
  (given: ServiceInput) => converted(given).legacyMounts?.sources,
  {
    "are all mounts": [{ spec: binding("/a") }, ["/a"]],
    "are not listed without mounts": [{}, undefined],
    "stay as they are listed": [{ spec: binding("/a"), legacyMounts: {} }, []],
    "include those that an unfinished update may return to": [
      {
        spec: binding("/a"),
        previousSpec: binding("/b"),
        updateStatus: { state: "UPDATE_PAUSED" },
      },
      ["/a", "/b"],
    ],
    "exclude those that an update has removed": [
      { previousSpec: binding("/b"), updateStatus: { state: "UPDATE_COMPLETED" } },
      undefined,
    ],
  },
);

const claimText = "waiting for the task that it replaces to stop";

table(
  "the reason of a task",
  (status: TaskStatusInput) =>
    migrate("task", unconvertedTask(unconvertedService(), { status })).status?.reason?.kind,
  {
    "comes from its message": [{ state: "PENDING", message: claimText }, "claim"],
    "comes from its error": [{ state: "PENDING", err: "no suitable node" }, "no-node"],
    "is a move of its volume": [
      { state: "PENDING", err: "volume data is moving to node w2: 1MB of 9MB" },
      "volume-transfer",
    ],
    "is a stalled pull": [{ state: "PREPARING", err: "pulling 1MB/9MB, stalled" }, "pull-stalled"],
    "is absent after a failure": [{ state: "REJECTED", err: "volume data is broken" }, undefined],
    "stays if it is recorded": [{ message: claimText, reason: { kind: "volume" } }, "volume"],
    "is absent while it runs": [{ state: "RUNNING", message: "started" }, undefined],
  },
);

table(
  "the reason of an update",
  (message: string) =>
    converted({ updateStatus: { state: "UPDATE_PAUSED", message } }).updateStatus?.reason,
  {
    "is a request": ["update paused on request", having({ kind: "on-request" })],
    "names the failed task": [
      "update paused due to failure or early termination of task abc",
      having({ kind: "task-failed", taskId: "abc" }),
    ],
    "is absent if the message has none": ["update in progress", undefined],
  },
);

table(
  "the replicas that a rollback of a scaling restores",
  (given: ServiceInput) =>
    rollbackTargetOf(converted({ previousSpec: unconvertedSpec({ image: "web:1" }, 3), ...given }))
      ?.replicated?.replicas,
  {
    "are the previous ones": [{}, 3],
    "are none if those have failed": [
      { specHistory: { previousOutcome: "SPEC_FAILED" } },
      undefined,
    ],
  },
);

describe("the migration", () => {
  it("finds the full subnets that a task waits for", () => {
    const err = "network n: no free address in 10.0.0.0/29 or 10.0.1.0/29, all 10 are in use";
    const task = unconvertedTask(unconvertedService(), { status: { state: "NEW", err } });
    const { reason } = migrate("task", task).status ?? {};
    assert.deepEqual(reason?.fullSubnets, ["10.0.0.0/29", "10.0.1.0/29"]);
  });

  it("classifies the specs of a release, and keeps its other steps", () => {
    const steps = [{ spec: postgres, before: postgres }, { name: "removed" }];
    const stored = completeObject("release", { id: "shop/1", steps });
    const release = migrate("release", stored);
    having([{ spec: asDatabase, before: asDatabase }, {}])(() => release.steps);
    assert.equal(release.steps[1], stored.steps[1]);
  });

  it("converts the record of a removed service, which gets no revisions", () => {
    const services = [{ spec: postgres }, { spec: binding("/a") }];
    const stored = completeObject("cluster", { id: "c", removedServices: { services } });
    having([
      { spec: asDatabase, revisionHistory: undefined },
      { legacyMounts: { sources: ["/a"] } },
    ])(() => migrate("cluster", stored).removedServices?.services);
  });

  it("is pure and idempotent, and gives what the decoder would", async () => {
    await fc.assert(
      fc.property(unconvertedServices, (stored) => {
        const service = migrate("service", deepFreeze(stored));
        const task = migrate("task", deepFreeze(unconvertedTask(stored)));
        assert.equal(migrate("service", service), service);
        assert.equal(migrate("task", task), task);
        assert.deepEqual(completeObject("service", service), service);
      }),
    );
  });

  it("changes no version, and makes no task outdated", async () => {
    const nodes = nodesOf(stateWith());
    const versionsOf = ({ meta, specVersion, previousSpecVersion }: Service) => [
      meta,
      specVersion,
      previousSpecVersion,
    ];
    await fc.assert(
      fc.property(unconvertedServices, (stored) => {
        const service = migrate("service", stored);
        // With another spec version, the orchestrator compares the specs.
        const task = migrate("task", unconvertedTask(stored, { specVersion: { index: 1 } }));
        assert.deepEqual(versionsOf(service), versionsOf(stored));
        assert.ok(sameServiceSpec(service.spec, stored.spec));
        assert.deepEqual(task.spec, service.spec?.task);
        assert.equal(isTaskDirty(service, task, nodes), false);
      }),
    );
  });

  it("leaves all specs in the next entry, for a manager that holds the service unconverted", async () => {
    await fc.assert(
      fc.property(unconvertedServices, (stored) => {
        const view = stateWith({ service: [stored] });
        const service = must(view.get("service", stored.id), "the service");
        const state = rolloutStateOf(view, service, 0);
        const object = withUpdatedSpec(service, aServiceSpec(), state, { nowMs: 0 });
        const change = { kind: "update", table: "service", expectedIndex: 2, object } as const;
        assert.deepEqual(omitStoredSpecs(change, view), change);
        assert.equal(revisionsWithSpecs(object).length, object.revisionHistory?.revisions.length);
      }),
    );
  });
});

describe("the store", () => {
  const service = unconvertedService({ spec: postgres });
  const tasks = ["a", "b"].map((id) => unconvertedTask(service, { id }));

  for (const source of ["an entry", "a snapshot"]) {
    it(`converts the objects of ${source}, whose tasks then share one spec`, async () => {
      const { store, seed } = createBareStore();
      if (source === "an entry") {
        seed("service", service);
        seed("task", ...tasks);
      } else {
        const content = [
          { table: "service", objects: [service] },
          { table: "task", objects: tasks },
        ] as const;
        await store.stateMachine.restore(writeSnapshot(5, content, new SharingCodec()));
      }
      const [a, b] = store.view().all("task");
      const loaded = store.view().get("service", service.id);
      having({ spec: asDatabase, revisionHistory: { revisions: [{ number: 1 }] } })(() => loaded);
      assert.equal(a?.spec?.database?.isDatabase, true);
      assert.equal(a?.spec, b?.spec);
    });
  }

  for (const [version, commit] of Object.entries(releases)) {
    it(`has only today's model after loading the backup of ${version}`, async () => {
      const open = async () => {
        const key = readFileSync(join(releasedFolder, commit, "cluster.key"), "utf8").trim();
        const file = createReadStream(join(releasedFolder, commit, "cluster.backup"));
        return (await readBackup(file, key)).snapshot;
      };
      const stored = new Map<string, ObjectOf[TableName]>();
      await readSnapshot(
        await open(),
        (name, object) => void stored.set(`${name}/${object.id}`, object),
        new SharingCodec(),
      );
      const { store } = createBareStore();
      await store.stateMachine.restore(await open());
      const view = store.view();
      for (const name of tableNames) {
        for (const object of view.all(name)) {
          assert.equal(migrate(name, object), object);
          assert.deepEqual(object.meta, stored.get(`${name}/${object.id}`)?.meta);
        }
      }
      assert.equal(tableNames.flatMap((name) => [...view.all(name)]).length, stored.size);
      const services = [...view.all("service")];
      assert.ok(services.length > 0);
      assert.ok(
        services.every(({ spec, revisionHistory }) => spec?.task?.database && revisionHistory),
      );
      for (const task of view.all("task")) {
        const before = stored.get(`task/${task.id}`) as ObjectOf["task"];
        assert.ok(sameTaskSpec(task.spec, before.spec));
      }
    });
  }
});
