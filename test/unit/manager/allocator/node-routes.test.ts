import assert from "node:assert/strict";
import { planSubnets } from "../../../../src/manager/allocator/allocate-network.ts";
import { checkDescription } from "../../../../src/manager/dispatcher/check-description.ts";
import { outwardRoutes } from "../../../../src/network/kernel/host-routes.ts";
import { aNetwork, aNode } from "../../../support/fakes/builders.ts";

describe("the routes of nodes", () => {
  const nodeWith = (subnets: string[]) => aNode({ description: { routes: { subnets } } });
  const rows = [
    { routes: ["192.168.1.0/24"], want: "10.0.1.0/24" },
    { routes: ["10.0.0.0/16"], want: "10.1.0.0/24" },
    { routes: ["10.0.5.0/24", "10.1.0.7/32"], want: "10.2.0.0/24" },
    { routes: ["10.0.0.0/8"], want: "172.16.0.0/24" },
    { routes: ["10.0.0.0/8"], ingress: true, want: "172.16.0.0/18" },
    { routes: ["10.0.0.0/8", "172.16.0.0/12"], want: "198.19.0.0/24" },
    { routes: ["10.0.0.0/8", "172.16.0.0/12", "198.18.0.0/15"], want: "10.0.1.0/24" },
    { routes: ["10.9.0.0/23"], addressPools: ["10.9.0.0/16"], want: "10.9.2.0/24" },
    { routes: ["10.0.0.0/8"], addressPools: ["10.9.0.0/16"], want: "10.9.0.0/24" },
  ];
  for (const { routes, addressPools = [], ingress = false, want } of rows) {
    it(`to ${routes.join(" and ")} leave ${want}`, () => {
      const cluster = { networkDefaults: { addressPools, subnetSize: 24, vxlanPort: 0 } };
      const nodes = routes.map((route) => nodeWith([route]));
      assert.equal(
        planSubnets(aNetwork({ spec: { ingress } }), cluster, [], nodes)?.[0]?.subnet,
        want,
      );
    });
  }

  it("are those that lead to other machines", () => {
    const listed = [
      { dst: "default", dev: "eth0" },
      { dst: "0.0.0.0/1", dev: "tun0" },
      { dst: "10.0.0.1", dev: "eth1" },
      { dst: "10.0.0.0/16", dev: "eth1" },
      { dst: "10.0.0.0/8", type: "blackhole" },
      { dst: "10.3.0.0/24", dev: "lxdbr0" },
      { dst: "172.17.0.0/16", dev: "docker0" },
      { dst: "127.0.0.0/8", dev: "lo", type: "local" },
    ];
    assert.deepEqual(outwardRoutes(listed), ["10.0.0.0/16", "10.3.0.0/24"]);
  });

  it("are refused if they are malformed, or too many", () => {
    for (const subnets of [
      ["x"],
      ["0.0.0.0/0"],
      ["10.0.0.0/33"],
      ["fd00::/16"],
      Array(129).fill("10.0.0.0/8"),
    ])
      assert.throws(() => checkDescription("n", nodeWith(subnets).description), /routes must be/);
  });
});
