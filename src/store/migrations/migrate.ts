import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Release } from "../../gen/skep/Release.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ObjectOf, TableName } from "../objects.ts";
import { classifiedSpec } from "./database-classification.ts";
import { withFailoverMounts } from "./failover-mounts.ts";
import { withUpdateReason } from "./reasons.ts";
import { historyFromSpecs } from "./revision-history.ts";
import { TaskMigrator } from "./task-migrator.ts";

/** Converts an object of any release to today's model. It returns the object itself if there is nothing to convert. */
export type Migrate = <T extends TableName>(table: T, object: ObjectOf[T]) => ObjectOf[T];

/** The result is a pure function. It only caches the specs that tasks share. */
export function createMigrate(): Migrate {
  const tasks = new TaskMigrator();
  const byTable: { readonly [T in TableName]?: (object: ObjectOf[T]) => ObjectOf[T] } = {
    cluster: migrateCluster,
    service: migrateService,
    task: (task) => tasks.migrate(task),
    release: migrateRelease,
  };
  return (table, object) => byTable[table]?.(object) ?? object;
}

export function migrateService(stored: Service): Service {
  const service = withClassifiedSpecs(withFailoverMounts(withUpdateReason(stored)));
  if (service.revisionHistory) return service;
  const revisionHistory = historyFromSpecs(service);
  return { ...service, revisionHistory, _revisionHistory: "revisionHistory" };
}

export function migrateRelease(release: Release): Release {
  const steps = mapChanged(release.steps, (step) =>
    withChanged(step, { spec: classifiedSpec(step.spec), before: classifiedSpec(step.before) }),
  );
  return withChanged(release, { steps });
}

// The record of a removed service only says where its data is, so it gets no revisions.
function migrateCluster(cluster: Cluster): Cluster {
  const removed = cluster.removedServices;
  if (!removed) return cluster;
  const services = mapChanged(removed.services, (service) =>
    withClassifiedSpecs(withFailoverMounts(service)),
  );
  return withChanged(cluster, { removedServices: withChanged(removed, { services }) });
}

// Version 0.8.0 copies unclassified specs into the revisions that it adds.
function withClassifiedSpecs(service: Service): Service {
  const { specHistory, revisionHistory } = service;
  const revisions = mapChanged(revisionHistory?.revisions ?? [], (revision) =>
    withChanged(revision, { spec: classifiedSpec(revision.spec) }),
  );
  return withChanged(service, {
    spec: classifiedSpec(service.spec),
    previousSpec: classifiedSpec(service.previousSpec),
    ...(specHistory && {
      specHistory: withChanged(specHistory, { fallback: classifiedSpec(specHistory.fallback) }),
    }),
    ...(revisionHistory && { revisionHistory: withChanged(revisionHistory, { revisions }) }),
  });
}

/** Returns `object` itself if it has these fields. */
function withChanged<O extends object>(object: O, fields: Partial<O>): O {
  const keys = Object.keys(fields) as (keyof O)[];
  return keys.every((key) => fields[key] === object[key]) ? object : { ...object, ...fields };
}

/** Returns `items` itself if `map` changes none. */
function mapChanged<Item>(items: Item[], map: (item: Item) => Item): Item[] {
  const mapped = items.map(map);
  return mapped.every((item, at) => item === items[at]) ? items : mapped;
}
