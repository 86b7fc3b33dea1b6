import assert from "node:assert/strict";
import { busyLinks } from "../../../src/overlay/fast-path/busy-links.ts";
import { openFlows, timeoutFor } from "../../../src/overlay/fast-path/bypassed-flows.ts";
import {
  assemble,
  call,
  exit,
  jumpIf,
  load,
  set,
  store,
} from "../../../src/overlay/fast-path/instructions.ts";
import { supportsFastPath } from "../../../src/overlay/fast-path/loaded-programs.ts";

describe("assemble", () => {
  for (const [name, code, want] of [
    ["a move between registers", set("r6", "=", "r1"), "bf16000000000000"],
    ["a negative constant", set("r2", "+=", -8), "07020000f8ffffff"],
    ["a load", load(4, "r7", ["r6", 76]), "61674c0000000000"],
    ["a store of a register", store(8, ["r10", -8], "r0"), "7b0af8ff00000000"],
    ["a store of a constant", store(2, ["r10", -2], 7), "6a0afeff07000000"],
    ["a jump", [jumpIf("r0", "==", 0, "end"), exit, "end"], "1500010000000000 9500000000000000"],
    [
      "a comparison with 32 bits",
      [jumpIf("r1", "!=", 0xfeff12ac, "end"), "end"],
      "56010000ac12fffe",
    ],
    [
      "a call with a map",
      call("map_lookup_elem", { map: 9 }),
      "1811000009000000 0000000000000000 8500000001000000",
    ],
  ] as const) {
    it(`encodes ${name}`, () => {
      assert.equal(assemble(code).toString("hex"), want.replaceAll(" ", ""));
    });
  }

  it("refuses a jump to an unknown label", () => {
    assert.throws(() => assemble(jumpIf("r0", "==", 0, "nowhere")), /label nowhere/);
  });
});

describe("supportsFastPath", () => {
  for (const [release, want] of [
    ["5.15.0-91-generic", false],
    ["6.1.0-18-cloud-amd64", false],
    ["6.6-rc1", true],
    ["6.12.43+deb13-amd64", true],
    ["7.0.0", true],
    ["", false],
  ] as const) {
    it(`is ${want} for Linux "${release}"`, () => assert.equal(supportsFastPath(release), want));
  }
});

describe("busyLinks", () => {
  it("orders links by their received packets, and leaves out quiet ones", () => {
    const statistics = `Inter-|   Receive |  Transmit
 face |bytes    packets errs|bytes    packets errs
    lo:       0       0    0        0       0    0
vxlan0: 6600000  100000    0        0       0    0
p0a000103: 900000000   99999    0 900000000  500000    0
p0a000104:13200000  200000    0        0       0    0`;
    assert.deepEqual(busyLinks(statistics), ["p0a000104", "vxlan0"]);
  });
});

describe("openFlows", () => {
  const flow = {
    client: { ip: "192.0.2.7", port: 40_000 },
    entry: { ip: "172.18.255.254", port: 8080 },
  };
  for (const [state, want] of [
    ["ESTABLISHED", [flow]],
    ["FIN_WAIT", [flow]],
    ["CLOSE_WAIT", [flow]],
    ["TIME_WAIT", []],
    ["CLOSE", []],
  ] as const) {
    it(`finds ${want.length} in the state ${state}`, () => {
      const request = "src=192.0.2.7 dst=172.18.255.254 sport=40000 dport=8080";
      const reply = "src=10.255.0.9 dst=10.255.0.2 sport=80 dport=40000";
      assert.deepEqual(openFlows(`tcp 6 99 ${state} ${request} ${reply} mark=1\n`), want);
    });
  }
});

describe("timeoutFor", () => {
  for (const [name, onHost, want] of [
    [
      "outlasts the host's entry of an idle connection",
      { state: 3, timeoutSeconds: 432_000 },
      432_060,
    ],
    ["stays short if a peer has vanished", { state: 3, timeoutSeconds: 200 }, 260],
    ["ends with a reset", { state: 8, timeoutSeconds: 9 }, 0],
    ["ends when the client uses the port anew", { state: 1, timeoutSeconds: 119 }, 0],
    ["ends with the host's entry", undefined, 0],
  ] as const) {
    it(name, () => assert.equal(timeoutFor(onHost), want));
  }
});
