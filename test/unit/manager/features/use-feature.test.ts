import { useFeature } from "../../../../src/manager/features/use-feature.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { aHost, type State, stateWith } from "../../../support/fakes/states.ts";
import { refused, table } from "../../../support/tables.ts";

const teleport = { name: "teleport", title: "teleports" };
const manager = { role: "MANAGER" } as const;
const upgraded = aHost(1, { features: ["teleport"] }, manager);

table(
  "the first use of a feature",
  (given: State) => {
    const tx = stateWith(given);
    useFeature(tx, teleport, "service db");
    return tx.cluster()?.features;
  },
  {
    "is recorded when all managers have it": [{ node: [upgraded, aHost(2)] }, ["teleport"]],
    "is recorded once": [{ cluster: [aCluster({ features: ["teleport"] })] }, ["teleport"]],
    "does not wait for a manager that is still joining": [
      { node: [upgraded, aNode({ id: "new", description: null, ...manager })] },
      ["teleport"],
    ],
    "is refused with the managers that lack it, or are about to be managers": [
      {
        node: [upgraded, aHost(3, {}, manager), aHost(2, {}, { spec: { desiredRole: "MANAGER" } })],
      },
      refused(/service db needs teleports on all managers; upgrade host2, host3 to/),
    ],
  },
);
