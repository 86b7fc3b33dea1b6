import { attribute } from "../../base/kernel/netlink-attribute.ts";

// The few netlink messages of linux/netfilter/nf_tables.h that the resolver needs. Running `nft` instead would add a
// process to the start of every container. `nft --debug=netlink` shows the expressions of which a rule consists.

const subsystem = 10;
const netdevFamily = 5;
const commands = { newTable: 0, getTable: 1, deleteTable: 2, newChain: 3, newRule: 6 };
const [batchBegin, batchEnd] = [16, 17];
const [request, create, append] = [0x1, 0x400, 0x800];
const [verdictRegister, dataRegister] = [0, 1];
const metaKeys = { protocol: 1, l4proto: 16 };
const headers = { network: 1, transport: 2 };
const chain = "ports";

/** Expressions that the kernel evaluates in order, until a comparison fails. */
export type Rule = readonly Buffer[];

/** A transaction that replaces a table by one whose rules see the packets that arrive on `device`. */
export function replaceIngressTable(table: string, device: string, rules: readonly Rule[]): Buffer {
  const name = text(1, table);
  const ingressHook = nested(4, number(1, 0), number(2, 0), text(3, device));
  return Buffer.concat([
    message(batchBegin, 0, []),
    // Creating the table first lets the deletion succeed if there was none.
    command("newTable", create, name),
    command("deleteTable", 0, name),
    command("newTable", create, name),
    command("newChain", create, name, text(3, chain), ingressHook, text(7, "filter")),
    ...rules.map((rule) =>
      command("newRule", create | append, name, text(2, chain), nested(4, ...rule)),
    ),
    message(batchEnd, 0, []),
  ]);
}

/** A request that fails if the table does not exist. */
export function getTable(table: string): Buffer {
  return command("getTable", 0, text(1, table));
}

export function metaIs(key: keyof typeof metaKeys, bytes: readonly number[]): Rule {
  return [expression("meta", number(1, dataRegister), number(2, metaKeys[key])), equals(bytes)];
}

export function headerHas(
  header: keyof typeof headers,
  offset: number,
  bytes: readonly number[],
): Rule {
  return [
    expression("payload", number(1, dataRegister), ...field(header, offset, bytes)),
    equals(bytes),
  ];
}

/** Overwrites bytes of the transport header, and corrects its checksum. */
export function setTransport(
  offset: number,
  bytes: readonly number[],
  checksumOffset: number,
): Rule {
  const checksum = [number(6, 1), number(7, checksumOffset)];
  return [
    expression("immediate", number(1, dataRegister), data(2, bytes)),
    expression(
      "payload",
      number(5, dataRegister),
      ...field("transport", offset, bytes),
      ...checksum,
    ),
  ];
}

export function drop(): Rule {
  return [expression("immediate", number(1, verdictRegister), nested(2, nested(2, number(1, 0))))];
}

function field(header: keyof typeof headers, offset: number, bytes: readonly number[]): Buffer[] {
  return [number(2, headers[header]), number(3, offset), number(4, bytes.length)];
}

function equals(bytes: readonly number[]): Buffer {
  return expression("cmp", number(1, dataRegister), number(2, 0), data(3, bytes));
}

function expression(name: string, ...attributes: Buffer[]): Buffer {
  return nested(1, text(1, name), nested(2, ...attributes));
}

function command(name: keyof typeof commands, flags: number, ...attributes: Buffer[]): Buffer {
  return message((subsystem << 8) | commands[name], flags, attributes);
}

// The first 20 bytes are struct nlmsghdr and struct nfgenmsg.
function message(type: number, flags: number, attributes: readonly Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(20), ...attributes]);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt16LE(type, 4);
  bytes.writeUInt16LE(request | flags, 6);
  bytes.writeUInt8(netdevFamily, 16);
  bytes.writeUInt16BE(subsystem, 18);
  return bytes;
}

function data(type: number, bytes: readonly number[]): Buffer {
  return nested(type, attribute(1, Buffer.from(bytes)));
}

function nested(type: number, ...attributes: Buffer[]): Buffer {
  return attribute(0x8000 | type, Buffer.concat(attributes));
}

function text(type: number, value: string): Buffer {
  return attribute(type, Buffer.from(`${value}\0`));
}

function number(type: number, value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return attribute(type, bytes);
}
