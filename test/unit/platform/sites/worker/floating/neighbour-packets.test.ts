import {
  buildPacket,
  multicastGroupOf,
  type PacketKind,
  parseClaim,
} from "../../../../../../src/platform/sites/worker/floating/packets.ts";
import { table } from "../../../../../support/tables.ts";

const [ip, mac] = ["2001:db8::1234:5678", "02:00:00:00:00:01"];
const packet = () => buildPacket("announcement", ip, mac);

table("the multicast group", (kind: PacketKind) => multicastGroupOf(kind, ip).toString("hex"), {
  "of an announcement has all nodes": ["announcement", /^ff020{27}1$/],
  "of a probe is the solicited-node address": ["probe", /^ff020{19}1ff345678$/],
});

table("a neighbour advertisement", (given: Buffer) => parseClaim(given, ip), {
  "announces an address": [packet(), { mac, isAnnouncement: true }],
  "is an answer if it is solicited": [packet().fill(0x40, 4, 5), { mac, isAnnouncement: false }],
  "claims nothing if it is cut off": [packet().subarray(0, 31), undefined],
  "claims nothing with another option": [packet().fill(1, 24, 25), undefined],
  "claims nothing with another type": [packet().fill(135, 0, 1), undefined],
});

table(
  "the type, flags and option of RFC 4861",
  (kind: PacketKind) => [0, 4, 24].map((at) => buildPacket(kind, ip, mac)[at]),
  {
    "make a probe a solicitation with its source": ["probe", [135, 0, 1]],
    "make an announcement override caches with its target": ["announcement", [136, 0x20, 2]],
  },
);
