import { closeSync } from "node:fs";
import koffi from "koffi";
import { systemError } from "./linux.ts";

// linux/netlink.h, linux/netfilter/nfnetlink.h and nf_tables.h
const afNetlink = 16;
const sockRaw = 3;
const sockNonblock = 0x800;
const sockCloexec = 0x80000;
const netlinkNetfilter = 12;
const nftablesGroup = 1 << 6;
const nftablesSubsystem = 10;
const deleteTable = 2;
const newGeneration = 15;
const messageHeaderLength = 16;
const familyHeaderLength = 4;
const attributeHeaderLength = 4;

const bufferBytes = 1 << 16;
/** Enough reads for everything that the kernel buffers for one socket. */
const readsMax = 256;

const libc = koffi.load(null);
const sysSocket = libc.func("int socket(int domain, int type, int protocol)");
const sysBind = libc.func("int bind(int fd, const uint8_t *address, uint32_t length)");
const sysRecv = libc.func("int64_t recv(int fd, uint8_t *buffer, uint64_t length, int flags)");

/** The changes of nftables in this network namespace since the last call. */
export interface NftablesChanges {
  /** Tables in which anything changed. */
  readonly changed: ReadonlySet<string>;
  readonly deleted: ReadonlySet<string>;
  /** Whether events were lost because the kernel's buffer was full. Any table may have changed then. */
  readonly incomplete: boolean;
}

/**
 * Reads the kernel's events about changes of nftables, which include those of iptables-nft. A read takes a few
 * microseconds and never blocks.
 */
export class NftablesEvents {
  readonly #fd: number;
  readonly #buffer = Buffer.alloc(bufferBytes);

  /** Subscribes to events in the current network namespace. Throws INTERNAL with the name of the errno. */
  constructor() {
    this.#fd = sysSocket(afNetlink, sockRaw | sockNonblock | sockCloexec, netlinkNetfilter);
    if (this.#fd < 0) throw systemError("open a netlink socket");
    const address = Buffer.alloc(12); // struct sockaddr_nl
    address.writeUInt16LE(afNetlink, 0);
    address.writeUInt32LE(nftablesGroup, 8);
    if (sysBind(this.#fd, address, address.length) === 0) return;
    const error = systemError("follow changes of nftables");
    this.close();
    throw error;
  }

  /** Returns the changes since the last call. */
  take(): NftablesChanges {
    const changed = new Set<string>();
    const deleted = new Set<string>();
    for (let reads = 0; reads < readsMax; reads += 1) {
      const length = Number(sysRecv(this.#fd, this.#buffer, bufferBytes, 0));
      if (length < 0) {
        const incomplete = koffi.errno() !== koffi.os.errno["EAGAIN"];
        return { changed, deleted, incomplete };
      }
      for (const { table, isDeleted } of parseNftablesEvents(this.#buffer.subarray(0, length))) {
        changed.add(table);
        if (isDeleted) deleted.add(table);
      }
    }
    return { changed, deleted, incomplete: true };
  }

  close(): void {
    closeSync(this.#fd);
  }
}

/** Parses netlink messages, and returns the tables that they refer to. */
export function parseNftablesEvents(bytes: Buffer): { table: string; isDeleted: boolean }[] {
  const events: { table: string; isDeleted: boolean }[] = [];
  // Offsets in a message of its first attribute, and of that attribute's value.
  const attributeAt = messageHeaderLength + familyHeaderLength;
  const valueAt = attributeAt + attributeHeaderLength;
  for (let offset = 0; offset + valueAt <= bytes.length;) {
    const length = bytes.readUInt32LE(offset);
    if (length < messageHeaderLength || offset + length > bytes.length) break;
    const type = bytes.readUInt16LE(offset + 4);
    const subsystem = type >> 8;
    const command = type & 0xff;
    const refersToTable = subsystem === nftablesSubsystem && command !== newGeneration;
    if (refersToTable && length > valueAt) {
      // The first attribute is the zero-terminated name of the table.
      const attributeLength = bytes.readUInt16LE(offset + attributeAt);
      const terminatorAt = Math.min(attributeAt + attributeLength, length) - 1;
      const table = bytes.toString("utf8", offset + valueAt, offset + terminatorAt);
      events.push({ table, isDeleted: command === deleteTable });
    }
    offset += (length + 3) & ~3; // Messages are aligned to four bytes.
  }
  return events;
}
