import assert from "node:assert/strict";
import { join } from "node:path";
import type { ContainerSpecInput } from "../../../src/gen/skep/ContainerSpec.ts";
import { databaseOf, withDatabaseClassification } from "../../../src/model/database.ts";
import { exclusiveFilesOf } from "../../../src/model/database-files.ts";
import { databases, others, specOf, volume } from "../../support/fakes/database-specs.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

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

describe("a spec without a recorded classification", function () {
  this.timeout(600_000);

  it("is treated as 0.7.0 treated it, also after its next write", async () => {
    const build = await releasedBuild("0.7.0");
    const load = (file: string) => import(join(build, "dist/src/model", file));
    const released = {
      ...(await load("database.js")),
      ...(await load("database-files.js")),
      ...(await load("managed/database-volumes.js")),
    };
    const specs = [...databases, ...others].flatMap(([image, container, service]) =>
      mounts.flatMap((mount) =>
        settings.map((setting) => specOf(image, { ...container, ...mount, ...setting }, service)),
      ),
    );
    for (const stored of specs) {
      const want = [
        released.isDatabase(stored),
        released.exclusiveFilesOf(stored),
        released.persistsToAnonymousVolume(stored),
      ];
      for (const spec of [stored, withDatabaseClassification(stored, stored)]) {
        const { isDatabase, usesAnonymousVolume } = databaseOf(spec);
        const got = [isDatabase, exclusiveFilesOf(spec), usesAnonymousVolume];
        assert.deepEqual(got, want, JSON.stringify(stored.task?.container));
      }
    }
  });
});
