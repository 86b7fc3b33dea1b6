import assert from "node:assert/strict";
import { planUntrackedVxlan } from "../../../src/network/firewall/untracked-vxlan.ts";

describe("the exemption of VXLAN from connection tracking", () => {
  const both = ["udp dport 4790 ip daddr 10.0.0.1 notrack", "udp dport 4790 notrack"];
  const cases: [string, string, string[], string[]][] = [
    ["applies on a host with only Skep's rules", "10.0.0.1", ["skep_forward", "skep_abc"], both],
    ["does not apply beside a firewall", "10.0.0.1", ["skep_abc", "filter"], []],
    ["does not apply outside a swarm", "", [], []],
    ["does not apply to an IPv6 underlay", "fd00::1", [], []],
  ];
  for (const [title, address, tables, expected] of cases) {
    it(title, () => {
      const chains = planUntrackedVxlan({ address, vxlanPort: 4790 }, tables);
      assert.deepEqual(
        chains.flatMap(({ rules }) => rules),
        expected,
      );
    });
  }
});
