import assert from "node:assert/strict";
import { join } from "node:path";
import * as fc from "fast-check";
import type { ContainerSpecInput } from "../../../src/gen/skep/ContainerSpec.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import { mayReturnToPrevious } from "../../../src/manager/orchestrator/revisions/recovery.ts";
import { isPausedByFailure } from "../../../src/manager/orchestrator/update-status.ts";
import * as database from "../../../src/model/database.ts";
import * as reasons from "../../../src/model/reasons.ts";
import * as revisions from "../../../src/model/specs/revisions.ts";
import { awaitsFallback } from "../../../src/model/specs/spec-history.ts";
import { migrateService } from "../../../src/store/migrations/migrate.ts";
import { databases, others, specOf, volume } from "../../support/fakes/database-specs.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { unconvertedService, unconvertedServices } from "../../support/released/unconverted.ts";

const mounts: ContainerSpecInput[] = [
  {},
  ...["/data", "/data/db", "/srv", "/var/lib/postgresql/data", "/var/lib/rabbitmq"].map((path) =>
    volume(path),
  ),
  volume("/srv", true),
  { mounts: [{ type: "VOLUME", target: "/data" }] },
  {
    mounts: [
      { type: "TMPFS", target: "/srv" },
      { type: "BIND", source: "/host", target: "/data" },
    ],
  },
];
const settings: ContainerSpecInput[] = [
  {},
  ...["PGDATA=/srv/pg", "PGDATA=/other", "DATA_DIR=/srv/{{.Task.Slot}}"].map((variable) => ({
    env: [variable],
  })),
  ...["-D /srv/pg", "--data-dir=/srv", "--dir /srv/", "--dbpath /srv/$ID", "--save "].map(
    (line) => ({ args: line.split(" ") }),
  ),
];

const today = { ...database, ...reasons, ...revisions, mayReturnToPrevious };
type Readers = typeof today;

/** What the functions of one version read from a service. */
function readingOf(readers: Readers, service: Service): unknown {
  const reading = [
    readers.databaseOf(service.spec),
    readers.databaseOf(service.previousSpec),
    readers.updateReasonOf(service),
    readers.revisionHistoryOf(service).target,
    readers.revisionsWithSpecs(service),
    readers.rollbackTargetOf(service),
    readers.specAfterRollback(service),
    readers.stableSpecOf(service),
  ];
  // The specs differ in their recorded classifications.
  return JSON.stringify(reading, (key, value) => (/^_?database$/.test(key) ? undefined : value));
}

describe("a converted service", function () {
  this.timeout(600_000);
  // This version reads unconverted objects, where the later ones convert them.
  let released: Readers;

  before(async () => {
    const build = await releasedBuild("0.8.0");
    const files = [
      "model/database.js",
      "model/reasons.js",
      "model/specs/revisions.js",
      "manager/orchestrator/revisions/return-to-previous.js",
    ];
    const modules = await Promise.all(files.map((file) => import(join(build, "dist/src", file))));
    released = Object.assign({}, ...modules);
  });

  it("means what 0.8.0 reads from the stored one, also to 0.8.0", async () => {
    const property = fc.property(unconvertedServices, (stored) => {
      const [service, want] = [migrateService(stored), readingOf(released, stored)];
      assert.equal(readingOf(today, service), want);
      assert.equal(readingOf(released, service), want);
      // Only in such a pause do the revisions take turns.
      if (isPausedByFailure(service) && !awaitsFallback(service))
        assert.equal(today.mayReturnToPrevious(service), released.mayReturnToPrevious(stored));
    });
    await fc.assert(property, { numRuns: 2_000 });
  });

  it("is classified as 0.8.0 classifies the stored one, also after its next write", () => {
    const specs = [...databases, ...others].flatMap(([image, container, service]) =>
      mounts.flatMap((mount) =>
        settings.map((setting) => specOf(image, { ...container, ...mount, ...setting }, service)),
      ),
    );
    for (const requested of specs) {
      const task = { ...requested.task, database: null };
      const stored = unconvertedService({ spec: { ...requested, task } });
      const { spec } = migrateService(stored);
      const want = released.databaseOf(stored.spec);
      for (const one of [spec, today.withDatabaseClassification(requested, spec)])
        assert.deepEqual(today.databaseOf(one), want, JSON.stringify(task.container));
    }
  });
});
