import type { SecretInput } from "../../../../../src/gen/skep/Secret.ts";
import { versionCollector } from "../../../../../src/platform/secrets/manager/collector.ts";
import type { StoreEvent } from "../../../../../src/store/objects.ts";
import { aTask } from "../../../../support/fakes/builders.ts";
import { aFile, stateWith } from "../../../../support/fakes/states.ts";
import { type Parts, partOf, table } from "../../../../support/tables.ts";

const current = aFile("key");
const earlier = { ...current, superseded: { seconds: 1 } };

table(
  "the versions that the collector looks at after an event",
  (event: Parts<StoreEvent>) => versionCollector.keysOf(partOf<StoreEvent>(event), stateWith()),
  {
    "a superseded secret": [{ table: "secret", object: earlier }, ["secret/id-key"]],
    "a superseded config": [{ table: "config", object: earlier }, ["config/id-key"]],
    "a current secret": [{ table: "secret", object: current }, []],
    "a new service": [{ table: "service", object: {} }, []],
  },
);

table(
  "whether a version that no task uses is removed",
  (secret: SecretInput) =>
    versionCollector.reconcile(stateWith({ secret: [secret], task: [aTask()] }), "secret/id-key", {
      nowMs: 0,
      newId: () => "",
    }).changes.length > 0,
  {
    "if it is superseded": [earlier, true],
    "if it is the current one": [current, false],
  },
);
