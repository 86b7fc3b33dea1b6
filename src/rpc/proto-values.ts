import protobuf from "protobufjs/minimal.js";

/** The wire types of Protocol Buffers that fields can have. */
export const wire = { varint: 0, eightBytes: 1, delimited: 2, fourBytes: 5 } as const;

/** Reads and writes the values of one type, without their tags. `depth` counts the messages around the value. */
export interface ValueCodec {
  readonly wireType: number;
  blank(): unknown;
  read(reader: protobuf.Reader, depth: number): unknown;
  write(writer: protobuf.Writer, value: unknown, depth: number): void;
}

/** The scalar types that proto/ may use. 64-bit integers are JavaScript numbers (decision 0006). */
export const scalars: Readonly<Record<string, ValueCodec>> = {
  string: {
    wireType: wire.delimited,
    blank: () => "",
    read: (reader) => reader.string(),
    write: (writer, value) => writer.string(String(value)),
  },
  bytes: {
    wireType: wire.delimited,
    blank: () => Buffer.alloc(0),
    read: (reader) => reader.bytes(),
    write: (writer, value) => writer.bytes(value as Uint8Array | string),
  },
  bool: {
    wireType: wire.varint,
    blank: () => false,
    read: (reader) => reader.bool(),
    write: (writer, value) => writer.bool(Boolean(value)),
  },
  uint32: numbers(
    wire.varint,
    (reader) => reader.uint32(),
    (writer, value) => writer.uint32(value >>> 0),
  ),
  int32: numbers(
    wire.varint,
    (reader) => reader.int32(),
    (writer, value) => writer.int32(value | 0),
  ),
  uint64: numbers(
    wire.varint,
    (reader) => protobuf.util.LongBits.from(reader.uint64()).toNumber(true),
    (writer, value) => writer.uint64(value >= 2 ** 64 ? uint64Max : Math.max(value || 0, 0)),
  ),
  int64: numbers(
    wire.varint,
    (reader) => protobuf.util.LongBits.from(reader.int64()).toNumber(false),
    (writer, value) =>
      writer.int64(value >= 2 ** 63 ? int64Max : Math.max(Math.trunc(value) || 0, -(2 ** 63))),
  ),
  float: numbers(
    wire.fourBytes,
    (reader) => reader.float(),
    (writer, value) => writer.float(value),
  ),
  double: numbers(
    wire.eightBytes,
    (reader) => reader.double(),
    (writer, value) => writer.double(value),
  ),
};

const uint64Max = { low: -1, high: -1, unsigned: true };
const int64Max = { low: -1, high: 2 ** 31 - 1, unsigned: false };

/** Values are names. A number that has none, as from a later version, stays a number and is written again. */
export function enumCodec(numberOf: Readonly<Record<string, number>>): ValueCodec {
  const byName = new Map<unknown, number>(Object.entries(numberOf));
  const byNumber = new Map([...byName].map(([name, number]) => [number, name]));
  return {
    wireType: wire.varint,
    blank: () => byNumber.get(0),
    read(reader) {
      const number = reader.int32();
      return byNumber.get(number) ?? number;
    },
    write: (writer, value) =>
      writer.int32(typeof value === "number" ? value : (byName.get(value) ?? 0)),
  };
}

function numbers(
  wireType: number,
  read: (reader: protobuf.Reader) => number,
  write: (writer: protobuf.Writer, value: number) => void,
): ValueCodec {
  return { wireType, blank: () => 0, read, write: (writer, value) => write(writer, Number(value)) };
}
