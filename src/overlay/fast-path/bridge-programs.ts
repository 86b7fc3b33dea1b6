import type { MapShape } from "../../base/kernel/bpf.ts";
import { type Code, call, exit, jumpIf, load } from "./instructions.ts";
import {
  at,
  deliverBehind,
  expect,
  frame,
  ipv4Type,
  macPrefix,
  program,
  slowPath,
} from "./packet.ts";

/** From the `macKey` of a container to the index of the link that leads to it. */
export const linkMap: MapShape = { type: "links", keyBytes: 4, valueBytes: 4, entriesMax: 4096 };

const link = "r8";

/** Pure: the four bytes in which the MAC addresses of a network differ. */
export function macKey(mac: string): Uint8Array {
  return Buffer.from(mac.replaceAll(":", ""), "hex").subarray(2);
}

/** Pure: for frames from other nodes. `map` has this node's containers. */
export function receivingProgram(map: number): Code {
  return program(at.ipHeader, [findLink(map), deliverBehind(link)]);
}

/**
 * Pure: for frames from the container with this MAC address. `map` has the containers of other nodes. The frames skip
 * the bridge's check of their sources, so only IPv4 with the container's own address is taken.
 */
export function sendingProgram(map: number, mac: string): Code {
  const own = Buffer.from(macKey(mac)).readUInt32LE();
  return program(at.destination, [
    expect(2, at.sourceMac, macPrefix),
    expect(4, at.sourceMac + 2, own),
    expect(2, at.etherType, ipv4Type),
    expect(4, at.source, own),
    findLink(map),
    call("redirect", link, 0),
    exit,
  ]);
}

function findLink(map: number): Code {
  return [
    expect(2, at.destinationMac, macPrefix),
    call("map_lookup_elem", { map }, [frame, at.destinationMac + 2]),
    jumpIf("r0", "==", 0, slowPath),
    load(4, link, ["r0", 0]),
  ];
}
