import assert from "node:assert/strict";
import type { KeptInput } from "../../../../src/gen/skep/Kept.ts";
import { featureRecorder } from "../../../../src/manager/features/record-features.ts";
import { aCluster, aService } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

describe("the features that a cluster records for a service", () => {
  const cases: { name: string; given: KeptInput; want: string[] }[] = [
    { name: "without data", given: { hostnames: [{ slot: "db.1", hostname: "a" }] }, want: [] },
    {
      name: "with data in a VOLUME",
      given: { volumes: [{ name: "db-data", path: "/data", slot: 1 }] },
      want: ["kept-state"],
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      const memory = createMemoryStore();
      memory.seed("cluster", aCluster());
      memory.seed("service", aService({ kept: given }));
      const tx = memory.store.begin();
      const { changes } = featureRecorder.reconcile(tx, "", { nowMs: 0, newId: () => "" });
      for (const change of changes) change(tx);
      assert.deepEqual(tx.cluster()?.features, want);
    });
  }
});
