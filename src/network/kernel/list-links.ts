import { closeSync, read, write } from "node:fs";
import { promisify } from "node:util";
import { canonicalIp } from "../../base/ip.ts";
import { systemError } from "../../base/kernel/linux.ts";
import { routingSocketIn } from "../../base/kernel/namespace-socket.ts";
import type { Namespace } from "./commands.ts";
import type { LinkInfo } from "./link-info.ts";

// The kernel is asked itself (rtnetlink(7)), because the `ip` of Ubuntu 24.04 prints broken details of a VXLAN link
// under Linux 6.14 and later, or crashes.

const messages = { error: 2, done: 3, getLinks: 18 } as const;
/** NLM_F_REQUEST | NLM_F_DUMP */
const dumpRequest = 0x301;
/** struct nlmsghdr and struct ifinfomsg */
const headerBytes = 32;
const answerBytesMax = 65_536;
/** The numbers of attributes, from linux/if_link.h. */
const linkFields = { address: 1, name: 3, mtu: 4, master: 10, info: 18 } as const;
const infoFields = { kind: 1, data: 2 } as const;
const vxlanFields = { id: 1, local: 4, port: 15, local6: 17 } as const;
const isUp = 1;

/** All links of a namespace. */
export async function listLinks(namespace: Namespace): Promise<readonly LinkInfo[]> {
  const links = (await dumpLinks(namespace)).map((message) => ({
    index: message.readUInt32LE(20),
    flags: message.readUInt32LE(24) & isUp ? ["UP"] : [],
    fields: attributesOf(message.subarray(headerBytes)),
  }));
  const names = new Map(
    links.map(({ index, fields }) => [index, textOf(fields.get(linkFields.name))]),
  );
  return links.map(({ index, flags, fields }) => {
    const master = names.get(fields.get(linkFields.master)?.readUInt32LE() ?? 0);
    const info = attributesOf(fields.get(linkFields.info));
    const kind = textOf(info.get(infoFields.kind));
    const data = kind === "vxlan" ? vxlanOf(attributesOf(info.get(infoFields.data))) : {};
    return {
      ifname: names.get(index) ?? "",
      address: hexGroups(fields.get(linkFields.address), /../g),
      flags,
      mtu: fields.get(linkFields.mtu)?.readUInt32LE() ?? 0,
      ...(master !== undefined && { master }),
      linkinfo: { info_kind: kind, info_data: data },
    };
  });
}

/** One message for each link. The calls wait while another process changes links, so they run in the thread pool. */
async function dumpLinks(namespace: Namespace): Promise<Buffer[]> {
  const request = Buffer.alloc(headerBytes);
  request.writeUInt32LE(headerBytes, 0);
  request.writeUInt16LE(messages.getLinks, 4);
  request.writeUInt16LE(dumpRequest, 6);
  const fd = routingSocketIn(namespace ?? "/proc/self/ns/net");
  try {
    await promisify(write)(fd, request);
    const found: Buffer[] = [];
    for (;;) {
      const answer = Buffer.allocUnsafe(answerBytesMax);
      const { bytesRead } = await promisify(read)(fd, answer, 0, answer.length, null);
      for (let at = 0; at < bytesRead; at += aligned(answer.readUInt32LE(at))) {
        const type = answer.readUInt16LE(at + 4);
        const isLast = type === messages.done || type === messages.error;
        const errno = isLast ? -answer.readInt32LE(at + 16) : 0;
        if (errno > 0) throw systemError("list the network links", errno);
        if (isLast) return found;
        found.push(answer.subarray(at, at + answer.readUInt32LE(at)));
      }
    }
  } finally {
    closeSync(fd);
  }
}

function vxlanOf(fields: ReadonlyMap<number, Buffer>) {
  const local = fields.get(vxlanFields.local)?.join(".");
  const local6 = canonicalIp(hexGroups(fields.get(vxlanFields.local6), /..../g));
  return {
    id: fields.get(vxlanFields.id)?.readUInt32LE() ?? 0,
    port: fields.get(vxlanFields.port)?.readUInt16BE() ?? 0,
    ...(local !== undefined && { local }),
    ...(local6 !== undefined && { local6 }),
  };
}

/** The contents of netlink attributes by their numbers, whose two highest bits are flags. */
function attributesOf(bytes: Buffer = Buffer.alloc(0)): ReadonlyMap<number, Buffer> {
  const found = new Map<number, Buffer>();
  for (let at = 0; at + 4 <= bytes.length; at += aligned(bytes.readUInt16LE(at))) {
    found.set(
      bytes.readUInt16LE(at + 2) & 0x3fff,
      bytes.subarray(at + 4, at + bytes.readUInt16LE(at)),
    );
  }
  return found;
}

function aligned(length: number): number {
  return Math.max(4, Math.ceil(length / 4) * 4);
}

function textOf(bytes: Buffer | undefined): string {
  return bytes?.toString().replace(/\0.*/s, "") ?? "";
}

function hexGroups(bytes: Buffer | undefined, group: RegExp): string {
  return bytes?.toString("hex").match(group)?.join(":") ?? "";
}
