import assert from "node:assert/strict";
import { parseDump, planPeers, withoutRoaming } from "../../../src/overlay/tunnel/plan-tunnel.ts";

describe("the peers of the tunnel", () => {
  const peer = { presharedKey: "S", endpoint: "[fd00::2]:51820", allowedIps: "100.64.0.2/32" };
  const { peers } = parseDump(
    "K\tP\t51820\toff\nB\tS\t[fd00::2]:51820\t100.64.0.2/32\t0\t0\t0\t25\n",
  );
  const cases = [
    { name: "stay as they are", given: { B: peer }, want: [] },
    {
      name: "keep their allowed addresses and endpoints at a renewal",
      given: { B: { ...peer, presharedKey: "T" } },
      want: ["set wg0 peer B preshared-key /dev/stdin <T"],
    },
    {
      name: "are removed and added",
      given: { C: peer },
      want: [
        "set wg0 peer B remove <",
        "addconf wg0 /dev/stdin <[Peer]\nPublicKey=C\nPresharedKey=S\nEndpoint=[fd00::2]:51820\nAllowedIPs=100.64.0.2/32\nPersistentKeepalive=25\n",
      ],
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      const calls = planPeers("wg0", new Map(Object.entries(given)), peers);
      assert.deepEqual(
        calls.map(({ args, input }) => `${args.join(" ")} <${input}`),
        want,
      );
    });
  }

  for (const [name, endpoint, connected, want] of [
    ["keep an endpoint that was learned", "192.168.1.5:51820", ["B"], []],
    ["lose it when they fall silent", "192.168.1.5:51820", [], ["192.168.1.5:51820"]],
    ["lose it when their node moves", "192.168.1.6:51820", ["B"], ["192.168.1.6:51820"]],
  ] as const) {
    it(name, () => {
      const given = new Map([["B", { ...peer, endpoint: "192.168.1.5:51820" }]]);
      const observed = withoutRoaming(peers, given, new Set(connected));
      const calls = planPeers("wg0", new Map([["B", { ...peer, endpoint }]]), observed);
      assert.deepEqual(
        calls.map(({ args }) => args[5]),
        want,
      );
    });
  }
});
