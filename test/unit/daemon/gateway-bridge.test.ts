import assert from "node:assert/strict";
import { needsGateway } from "../../../src/daemon/networks/gateway-bridge.ts";
import { gatewayNetworkName } from "../../../src/local-networks/local-state.ts";

const open = { name: "app", internal: false };
const closed = { name: "inner", internal: true };
const gateway = { name: gatewayNetworkName, internal: false };

describe("the gateway bridge", () => {
  const cases: {
    name: string;
    local: Parameters<typeof needsGateway>[0];
    ofSwarm: Parameters<typeof needsGateway>[1];
    want: boolean;
  }[] = [
    { name: "on no network of the swarm", local: [], ofSwarm: [], want: false },
    {
      name: "only on a network of the swarm",
      local: [],
      ofSwarm: [{ internal: false }],
      want: true,
    },
    {
      name: "only on an internal network of the swarm",
      local: [],
      ofSwarm: [{ internal: true }],
      want: false,
    },
    {
      name: "also on a bridge network of the node",
      local: [open],
      ofSwarm: [{ internal: false }],
      want: false,
    },
    {
      name: "also on an internal network of the node",
      local: [closed],
      ofSwarm: [{ internal: true }, { internal: false }],
      want: true,
    },
    {
      name: "that is already connected",
      local: [gateway],
      ofSwarm: [{ internal: false }],
      want: true,
    },
    { name: "that has left the network of the swarm", local: [gateway], ofSwarm: [], want: false },
    {
      name: "that has joined a bridge network of the node",
      local: [gateway, open],
      ofSwarm: [{ internal: false }],
      want: false,
    },
    {
      name: "whose bridge network has a negative priority",
      local: [{ ...open, options: { gatewayPriority: -1 } }],
      ofSwarm: [{ internal: false }],
      want: true,
    },
    {
      name: "that prefers an internal network of the swarm",
      local: [open],
      ofSwarm: [{ internal: false }, { internal: true, options: { gatewayPriority: 1 } }],
      want: false,
    },
  ];
  for (const { name, local, ofSwarm, want } of cases) {
    it(`${want ? "is needed by" : "is not needed by"} a container ${name}`, () => {
      assert.equal(needsGateway(local, ofSwarm), want);
    });
  }
});
