import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { composeServiceLabel } from "../../../src/api/syntax/compose-labels.ts";
import { type ImageDefaults, imageTraitsOf } from "../../../src/api/syntax/image-traits.ts";
import { must } from "../../../src/base/assert.ts";
import type { ContainerSpecInput } from "../../../src/gen/skep/ContainerSpec.ts";
import { databaseOf, withImageFacts, withImageTraits } from "../../../src/model/database.ts";
import { managedFoldersOf } from "../../../src/model/mounts/managed-paths.ts";
import { missedMountOf } from "../../../src/platform/storage/model/missed-mount.ts";
import { specOf, volume } from "../../support/fakes/database-specs.ts";
import { table } from "../../support/tables.ts";
import { testdataFolder } from "../../support/testdata.ts";

// The configurations were read from the Dockerfiles that `source` names by repository, path and commit. The expected
// engines and directories are model-labelled.
const images: (ImageDefaults & { image: string })[] = JSON.parse(
  readFileSync(join(testdataFolder("images"), "stateful.json"), "utf8"),
);

const pg17 = ["postgres", "/var/lib/postgresql/data"];
const pg18 = ["postgres", "/var/lib/postgresql/18/docker"];
const databases: Record<string, string[]> = {
  "postgres:17": pg17,
  "postgres:18": pg18,
  "postgis/postgis:17-3.7": pg17,
  "pgvector/pgvector:pg17": pg17,
  "timescale/timescaledb:latest-pg17": pg17,
  "immich-app/postgres:17-vectorchord1.5.0": pg17,
  "immich-app/postgres:18-vectorchord1.5.0": pg18,
  "bitnami/postgresql:latest": ["postgres", "/bitnami/postgresql"],
  "mysql:8.4": ["mysql", "/var/lib/mysql"],
  "mariadb:11.8": ["mysql", "/var/lib/mysql"],
  "mongo:8.0": ["mongo", "/data/db"],
  "redis:7": ["redis", "/data"],
  "redis:8": ["redis", "/data"],
  "valkey/valkey:9.1": ["redis", "/data"],
  "rabbitmq:4.3": ["rabbitmq", "/var/lib/rabbitmq"],
  "elasticsearch/elasticsearch:9.5.9": ["elasticsearch", "/usr/share/elasticsearch/data"],
  "opensearchproject/opensearch:3": ["opensearch", "/usr/share/opensearch/data"],
  "influxdb:2": ["influxdb", "/var/lib/influxdb2"],
  "clickhouse:26.11": ["clickhouse", "/var/lib/clickhouse"],
  "minio/minio:latest": ["minio", "/data"],
  "getmeili/meilisearch:latest": ["meilisearch", "/meili_data"],
  "couchdb:3.5.3": ["couchdb", "/opt/couchdb/data"],
  "neo4j:5": ["neo4j", "/data"],
  "qdrant/qdrant:latest": ["qdrant", "/qdrant/storage"],
  "nats:2.15": ["nats", ""],
  "etcd-development/etcd:v3.7.5": ["etcd", "/var/lib/etcd"],
  // Without KAFKA_LOG_DIRS, the server writes to /tmp instead, which only a file in the image says.
  "apache/kafka:latest": ["kafka", "/var/lib/kafka/data"],
};

type Given = [image: string, container?: ContainerSpecInput, buildName?: string];
const compose = { labels: { [composeServiceLabel]: "a" } };

function classified(...[image, container, buildName]: Given) {
  const config = must(
    images.find((row) => row.image === image),
    image,
  );
  const spec = withImageFacts(specOf(buildName ?? image, container), { isBuilt: !!buildName });
  return withImageTraits(spec, imageTraitsOf(config));
}

function persistedBy(given: Given): string[] {
  const spec = classified(...given);
  return managedFoldersOf(spec.task, databaseOf(spec).image?.traits?.volumes ?? []);
}

describe("a popular stateful image", () => {
  for (const { image } of images)
    for (const buildName of [undefined, "acme/kafka"])
      it(`${image} is classified${buildName ? " as the base of a build" : ""}`, () => {
        const { isDatabase, engine, directory } = databaseOf(classified(image, {}, buildName));
        assert.deepEqual(isDatabase ? [engine, directory] : undefined, databases[image]);
      });
});

table("the folders that persist", persistedBy, {
  "Redis without a VOLUME": [["redis:8", compose], ["/data"]],
  "Valkey without a VOLUME": [["valkey/valkey:9.1", compose], ["/data"]],
  "a Redis that saves nothing": [["redis:8", { ...compose, args: ["--save", ""] }], []],
  "a Redis on a tmpfs": [
    ["redis:8", { ...compose, mounts: [{ type: "TMPFS", target: "/data" }] }],
    [],
  ],
  "Swarm's plain Redis": [["redis:7"], []],
  "Swarm's Redis with an append-only file": [
    ["redis:8", { args: ["--appendonly", "yes"] }],
    ["/data"],
  ],
  "Swarm's Redis with an anonymous mount": [
    ["redis:8", { mounts: [{ type: "VOLUME", target: "/data" }] }],
    ["/data"],
  ],
  "the default directory, if a configuration file may not name the mount": [
    ["redis:8", { ...volume("/var/lib/redis"), args: ["redis-server", "/etc/redis.conf"] }],
    ["/data"],
  ],
  "a Redis whose only argument is its configuration": [
    ["redis:8", { args: ["/etc/redis.conf"] }, "shop-sessions"],
    ["/data"],
  ],
  "Swarm's PostgreSQL": [["postgres:17"], ["/var/lib/postgresql/data"]],
  "a VOLUME below a database's volume": [
    ["postgres:17", volume("/var/lib/postgresql")],
    ["/var/lib/postgresql/data"],
  ],
  "a database on its volume": [["postgres:18", volume("/var/lib/postgresql")], []],
  "a directory outside of the VOLUME": [
    ["postgres:17", { env: ["PGDATA=/pg"] }],
    ["/var/lib/postgresql/data", "/pg"],
  ],
  "a directory in memory": [["redis:8", { args: ["--dir", "/dev/shm"] }], []],
  "a search engine without a VOLUME": [
    ["opensearchproject/opensearch:3"],
    ["/usr/share/opensearch/data"],
  ],
  "a client in a database's image": [["postgres:17", { args: ["pg_dump"] }], []],
  "a script in a build from a database's image": [
    ["postgres:17", { args: ["./seed"] }, "shop-seed"],
    [],
  ],
  "Swarm's WordPress": [["wordpress:latest"], []],
  "WordPress with a volume in its VOLUME": [
    ["wordpress:latest", volume("/var/www/html/wp-content")],
    [],
  ],
  "WordPress with a volume above its VOLUME": [
    ["wordpress:latest", volume("/var/www")],
    ["/var/www/html"],
  ],
  "a VOLUME below a read-only mount": [["wordpress:latest", volume("/var/www", true)], []],
});

table(
  "the mount that misses the data",
  (given: Given) => missedMountOf(classified(...given))?.target,
  {
    "PostgreSQL 18 with the mount of 17": [
      ["postgres:18", volume("/var/lib/postgresql/data")],
      "/var/lib/postgresql/data",
    ],
    "a misspelt directory": [
      ["postgres:17", volume("/var/lib/postgres/data")],
      "/var/lib/postgres/data",
    ],
    "MongoDB with the directory of its Debian package": [
      ["mongo:8.0", volume("/var/lib/mongodb")],
      "/var/lib/mongodb",
    ],
    "none if PGDATA points there": [
      [
        "postgres:18",
        { ...volume("/var/lib/postgresql/data"), env: ["PGDATA=/var/lib/postgresql/data"] },
      ],
      undefined,
    ],
    "none above the VOLUME": [["postgres:17", volume("/var/lib/postgresql")], undefined],
    "none for dumps": [["postgres:17", volume("/backups")], undefined],
    "none if the image's configuration file may point there": [
      ["immich-app/postgres:18-vectorchord1.5.0", volume("/var/lib/postgresql/data")],
      undefined,
    ],
    "none if the service's configuration file may": [
      ["redis:8", { ...volume("/var/lib/redis"), args: ["redis-server", "/etc/redis.conf"] }],
      undefined,
    ],
  },
);

table(
  "the directory, and whether it is on an anonymous volume",
  (given: Given) => {
    const { directory, usesAnonymousVolume } = databaseOf(classified(...given));
    return [directory, usesAnonymousVolume];
  },
  {
    "MinIO's argument": [
      [
        "minio/minio:latest",
        { ...volume("/export"), args: ["server", "--console-address", ":9001", "/export"] },
      ],
      ["/export", false],
    ],
    "that argument, in a project's build": [
      ["minio/minio:latest", { ...volume("/export"), args: ["server", "/export"] }, "shop-files"],
      ["/export", false],
    ],
    "a mount inside the image's default": [
      ["bitnami/postgresql:latest", volume("/bitnami/postgresql/data")],
      ["/bitnami/postgresql/data", false],
    ],
    "SQL Server's data folder": [
      [
        "nats:2.15",
        { ...volume("/var/opt/mssql/data"), command: ["/opt/mssql/bin/sqlservr"] },
        "shop-sql",
      ],
      ["/var/opt/mssql/data", false],
    ],
    "Meilisearch's option": [
      [
        "getmeili/meilisearch:latest",
        { ...volume("/data"), args: ["meilisearch", "--db-path", "/data"] },
      ],
      ["/data", false],
    ],
    "an option in a variable": [
      ["redis:8", { ...volume("/var/lib/redis"), env: ["REDIS_ARGS=--dir /var/lib/redis"] }],
      ["/var/lib/redis", false],
    ],
    "a usual mount that an unknown option names": [
      ["clickhouse:26.11", { ...volume("/data"), args: ["--", "--path=/data"] }],
      ["/data", false],
    ],
    "the first of Kafka's directories": [
      ["apache/kafka:latest", { env: ["KAFKA_LOG_DIRS=/d1,/d2"] }],
      ["/d1", true],
    ],
    "the service's working directory": [
      ["redis:7", { dir: "/srv" }],
      ["/srv", true],
    ],
    "unknown for another program": [
      ["mongo:8.0", { args: ["mongos"] }],
      ["", true],
    ],
  },
);
