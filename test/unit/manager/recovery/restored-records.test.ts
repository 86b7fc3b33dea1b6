import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import { takeOver } from "../../../../src/manager/recovery/take-over.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { aVolume, down, type State, stateWith } from "../../../support/fakes/states.ts";
import { having, table } from "../../../support/tables.ts";
import { drained } from "../../platform/storage/manager/volumes/mounting-services.ts";

table(
  "a restore",
  (given: State) => {
    const tx = stateWith(given);
    takeOver(tx, { nodeId: "new", raftId: 9, address: "10.77.0.9:2377", certificatePem: "" });
    return {
      cluster: tx.cluster(),
      node: tx.get("node", "node1"),
      volume: tx.get("volume", "data"),
      expiries: [...tx.all("expiry")],
    };
  },
  {
    "leaves behind a demoted node that is still in Raft": [
      { node: [aNode({ managerStatus: { raftId: 1 } })] },
      having({ node: { ...down, managerStatus: null } }),
    ],
    "keeps a worker": [{ node: [aNode()] }, having({ node: { status: { state: "READY_NODE" } } })],
    "expects a backup of a volume without a home": [
      { volume: [aVolume({ home: null })] },
      having({ volume: { mayHaveBackup: true } }),
    ],
    "leaves other volumes alone": [
      { volume: [aVolume()] },
      having({ volume: { mayHaveBackup: aVolume().mayHaveBackup } }),
    ],
    "forgets that a restore was automatic, but still protects the copy that it replaced": [
      {
        volume: [
          aVolume({
            replaced: [{ failoverKind: "TRANSFER_RESTORE", automatic: { hostname: "h2" } }],
          }),
        ],
      },
      having({
        volume: { replaced: [{ failoverKind: "TRANSFER_RESTORE", automatic: undefined }] },
      }),
    ],
    "adds no settings": [{}, having({ cluster: { floating: undefined, repository: undefined } })],
    "makes a backup due": [
      { cluster: [aCluster({ repository: { status: { backupAt: { seconds: 1 } } } })] },
      having({ cluster: { repository: { status: { backupAt: null } } } }),
    ],
    "begins each lifetime anew, and drops other expiries": [
      { expiry: [{ id: "a", lifetimeMs: 5, at: { seconds: 1 }, isEnding: true }, { id: "b" }] },
      having({ expiries: [{ id: "a", at: null, isEnding: false }] }),
    ],
  },
);

table(
  "the survivor of a forced new cluster",
  (given: NodeInput) => {
    const tx = stateWith({ node: [aNode(given)] });
    takeOver(tx, { nodeId: "node1", raftId: 9, address: "10.77.0.1:2377", certificatePem: "" });
    return tx.get("node", "node1")?.spec;
  },
  {
    "shall be a manager, and keeps its availability": [
      drained,
      having({ desiredRole: "MANAGER", availability: "DRAIN" }),
    ],
  },
);
