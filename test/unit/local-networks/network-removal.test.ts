import assert from "node:assert/strict";
import type { LocalNetwork, LocalSandbox } from "../../../src/local-networks/local-state.ts";
import { NetworkRegistry } from "../../../src/local-networks/network-registry.ts";
import { inOrder, Steps, success } from "../../support/fakes/faults.ts";
import { partOf } from "../../support/tables.ts";

async function remove(steps: Steps, name: string, sandboxes: readonly LocalSandbox[] = []) {
  const registry = new NetworkRegistry(
    partOf({
      sandboxes: () => sandboxes,
      kernel: { removeBridge: steps.step("remove the bridge") },
      store: { removeNetwork: steps.step("remove the record") },
    }),
  );
  const names = ["bridge", "host", "none", "front"];
  await registry.load(
    names.map((id) => partOf<LocalNetwork>({ id, name: id, bridge: `br-${id}` })),
  );
  await registry.remove(registry.get(name));
}

inOrder(
  "the removal of a local network",
  ["remove the bridge", "remove the record", success],
  (steps) => remove(steps, "front"),
);

describe("nothing is removed of a local network", () => {
  const member = partOf<LocalSandbox>({
    name: "web",
    endpoints: [{ networkId: "front", endpointId: "e1" }],
  });
  const rows = [
    ["that a container uses", "front", /active endpoints \(name:"web"/],
    ["that is predefined", "bridge", /pre-defined/],
  ] as const;
  for (const [title, name, want] of rows) {
    it(title, async () => {
      const steps = new Steps();
      await assert.rejects(remove(steps, name, [member]), want);
      assert.deepEqual([...steps.begun], []);
    });
  }
});
