import assert from "node:assert/strict";
import type { InfoJson } from "../../../../src/api/wire/system.ts";
import type { ApiClient } from "../../../../src/client/connection/client.ts";
import { emptyClusterSnapshot, readCluster } from "../../../../src/console/server/read-cluster.ts";
import { copiedNodeText } from "../../../../src/model/copied-node.ts";
import { partOf } from "../../../support/tables.ts";

describe("the console at a node that its swarm refuses", () => {
  for (const LocalNodeState of ["active", "error"] as const) {
    it(`shows the node's advice in the state ${LocalNodeState}`, async () => {
      const detail = copiedNodeText("n1", "10.0.0.1");
      const info = partOf<InfoJson>({ Name: "h1", Swarm: { LocalNodeState, Error: detail } });
      const client = { host: "h1", system: { info: async () => info } } as unknown as ApiClient;
      const { problem } = await readCluster(client, emptyClusterSnapshot, new AbortController());
      assert.deepEqual(problem, { title: "h1 takes no part in its swarm", detail });
    });
  }
});
