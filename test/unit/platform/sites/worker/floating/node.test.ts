import assert from "node:assert/strict";
import {
  chooseLink,
  noMac,
} from "../../../../../../src/platform/sites/worker/floating/choose-link.ts";
import {
  type AddressState,
  nextStep,
  type Step,
} from "../../../../../../src/platform/sites/worker/floating/next-step.ts";
import {
  buildPacket,
  parseClaim,
} from "../../../../../../src/platform/sites/worker/floating/packets.ts";

const mac = "02:00:00:00:00:0a";

describe("a node's step for a floating address", () => {
  const long = Number.POSITIVE_INFINITY;
  const holding: AddressState = {
    role: "FLOATING_HOLDER",
    hasSession: true,
    isHeld: true,
    takenAgoMs: long,
    announcedAgoMs: 1_000,
    claimedAgoMs: long,
    conflictAnnouncedAgoMs: long,
    unanswered: 0,
    probesRequired: 2,
  };
  const rows: [string, Partial<AddressState>, Step][] = [
    ["all is quiet", {}, "hold"],
    ["the last announcement is old", { announcedAgoMs: 10_000 }, "announce"],
    ["it is the new holder", { isHeld: false, claimedAgoMs: 0 }, "announce"],
    ["it is a standby", { role: "FLOATING_STANDBY" }, "release"],
    ["the address is leaving", { role: "FLOATING_LEAVING", claimedAgoMs: 0 }, "hold"],
    ["a former holder answers", { claimedAgoMs: 0 }, "announce"],
    ["a successor announces", { claimedAgoMs: 0, conflictAnnouncedAgoMs: 0 }, "hold"],
    ["a rival has gone", { claimedAgoMs: 1_000, conflictAnnouncedAgoMs: 1_000 }, "announce"],
    ["no leader is there", { hasSession: false }, "hold"],
    ["no leader is there, but a rival", { hasSession: false, claimedAgoMs: 0 }, "release"],
    ["its link is just back", { hasSession: false, isHeld: false }, "release"],
    ["nobody else took it", { hasSession: false, isHeld: false, unanswered: 2 }, "announce"],
  ];
  for (const [name, given, want] of rows) {
    it(`is to ${want} when ${name}`, () => assert.equal(nextStep({ ...holding, ...given }), want));
  }
});

describe("the link of a floating address", () => {
  const own = [
    "eth0 10.0.0.1/8",
    "eth1 10.1.0.1/24",
    "eth1 fd00::1/64",
    "eth2 192.0.2.1/24",
    "docker0 172.17.0.1/16",
    "wg0 172.20.0.1/24",
  ]
    .map((line) => line.split(" "))
    .map(([link = "", cidr = ""]) => ({
      link,
      cidr,
      address: cidr.replace(/\/.*/, ""),
      mac: link === "wg0" ? noMac : mac,
    }));
  const rows = {
    "10.2.0.9": "eth0",
    "10.1.0.9": "eth1",
    "fd00::9": "eth1",
    "192.0.2.0": undefined,
    "192.0.2.255": undefined,
    "172.17.0.9": undefined,
    "172.20.0.9": undefined,
  };
  for (const [ip, want] of Object.entries(rows)) {
    it(`is ${want ?? "none"} for ${ip}`, () => {
      assert.equal(chooseLink({ ip, hasHook: false }, own)?.link, want);
      assert.equal(chooseLink({ ip, hasHook: true }, own)?.link, want ?? "lo");
    });
  }
});

describe("a claim to an address", () => {
  for (const ip of ["192.0.2.1", "fd00::1"]) {
    it(`is in an announcement of ${ip}, and in no probe or fragment`, () => {
      const packet = buildPacket("announcement", ip, mac);
      assert.deepEqual(parseClaim(packet, ip), { mac, isAnnouncement: true });
      assert.equal(parseClaim(packet, `${ip}0`), undefined);
      assert.equal(parseClaim(packet.subarray(0, 16), ip), undefined);
      assert.equal(parseClaim(buildPacket("probe", ip, mac), ip), undefined);
    });
  }
});
