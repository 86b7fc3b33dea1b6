import assert from "node:assert/strict";
import * as fc from "fast-check";
import { withChangedRemotes } from "../../../src/overlay/networks/changed-remotes.ts";
import {
  type DesiredNetwork,
  emptyObservedNetwork,
  expectedNetwork,
  planNetwork,
} from "../../../src/overlay/networks/plan-network.ts";

const mapOf = (keys: string[], values: string[]): fc.Arbitrary<Map<string, string>> =>
  fc
    .array(fc.tuple(fc.constantFrom(...keys), fc.constantFrom(...values)))
    .map((all) => new Map(all));

const network: fc.Arbitrary<DesiredNetwork> = fc.record({
  vxlan: fc.constantFrom(1400, 1450).map((mtu) => ({ vni: 1, port: 4789, local: "", mtu })),
  ports: fc.constant(new Map()),
  remotes: mapOf(["10.0.0.2", "10.0.0.3", "10.0.0.4"], ["192.0.2.1", "192.0.2.2"]),
  neighbours6: mapOf(["fd00::2", "fd00::3"], ["02:42:0a:00:00:02", "02:42:0a:00:00:03"]),
  unreachable: fc.constant(new Set<string>()),
});

describe("withChangedRemotes", () => {
  it("leads to the same plan as the whole networks do", async () => {
    const plan = (from: DesiredNetwork, to: DesiredNetwork) =>
      planNetwork("/ns", to, expectedNetwork(from, emptyObservedNetwork));
    await fc.assert(
      fc.property(network, network, (from, to) => {
        const narrow = plan(withChangedRemotes(from, to), withChangedRemotes(to, from));
        assert.deepEqual(narrow, plan(from, to));
      }),
    );
  });

  it("leaves no endpoint of an unchanged network", async () => {
    await fc.assert(
      fc.property(network, (same) => withChangedRemotes(same, same).remotes.size === 0),
    );
  });
});
