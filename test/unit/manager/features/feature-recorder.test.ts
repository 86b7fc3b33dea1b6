import { featureRecorder } from "../../../../src/manager/features/feature-recorder.ts";
import { persistentFolders } from "../../../../src/model/features/features.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import { aCluster, aTask } from "../../../support/fakes/builders.ts";
import { aHost, type State, stateWith } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";

const { name } = persistentFolders;
const manager = { role: "MANAGER" } as const;
const [upgraded, outdated] = [aHost(1, {}, manager), aHost(2, { features: [] }, manager)];
const database = aTask({ kept: { volumes: [{ name: "db-data", path: "/data" }] } });

table(
  "a feature that tasks may need",
  (given: State) => {
    const tx = stateWith({ node: [upgraded], task: [database], ...given });
    for (const key of featureRecorder.allKeys(tx))
      for (const change of featureRecorder.reconcile(tx, key, { nowMs: 0, newId: () => "" })
        .changes)
        change(tx);
    return tx.cluster()?.features;
  },
  {
    "is recorded once a task needs it": [{}, [name]],
    "is not recorded before": [{ task: [aTask()] }, []],
    "is recorded once": [{ cluster: [aCluster({ features: [name] })] }, [name]],
    "waits for the last manager": [{ node: [upgraded, outdated] }, []],
    "does not wait for a worker": [{ node: [upgraded, aHost(2, { features: [] })] }, [name]],
  },
);

table(
  "whether the need for a feature is checked again",
  (event: StoreEvent) => [...featureRecorder.keysOf(event, stateWith())].includes(name),
  {
    "for a task that needs it": [{ kind: "update", table: "task", object: database }, true],
    "for another task": [{ kind: "create", table: "task", object: aTask() }, false],
    "when a manager is upgraded": [
      { kind: "update", table: "node", object: aHost(2, {}, manager), previous: outdated },
      true,
    ],
    "when a manager is demoted": [
      { kind: "update", table: "node", object: aHost(2, { features: [] }), previous: outdated },
      true,
    ],
    "when a manager is removed": [{ kind: "remove", table: "node", object: outdated }, true],
    "when a manager reports something else": [
      { kind: "update", table: "node", object: upgraded, previous: upgraded },
      false,
    ],
  },
);
