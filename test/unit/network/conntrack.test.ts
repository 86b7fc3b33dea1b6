import assert from "node:assert/strict";
import { withStuckFlows } from "../../../src/network/kernel/conntrack.ts";

const longIpv6 = "fd00:0000:0000:0000:0000:0000:0000:0005";
const cases = [
  { kind: "udp 17 29", client: "10.0.0.9", receiver: "10.0.0.5", want: ["10.0.0.5"] },
  { kind: "tcp 6 99 SYN_SENT", client: "10.0.0.9", receiver: "10.0.0.5", want: ["10.0.0.5"] },
  { kind: "tcp 6 99 ESTABLISHED", client: "10.0.0.9", receiver: "10.0.0.5", want: [] },
  { kind: "udp 17 29", client: "10.0.0.5", receiver: "10.0.0.50", want: [] },
  { kind: "udp 17 29", client: "fd00::9", receiver: longIpv6, want: ["fd00::5"] },
];

describe("withStuckFlows", () => {
  for (const { kind, client, receiver, want } of cases) {
    it(`${want.length > 0 ? "finds" : "ignores"} "${kind}" from ${client} to ${receiver}`, () => {
      const original = `src=${client} dst=10.0.0.2 sport=4000 dport=80`;
      const reply = `src=${receiver} dst=${client} sport=80 dport=4000`;
      const entry = `ipv4 2 ${kind} ${original} ${reply} mark=0 zone=0 use=2`;
      assert.deepEqual(withStuckFlows(["10.0.0.5", "fd00::5"], [entry]), want);
    });
  }
});
