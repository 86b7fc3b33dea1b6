import protobuf from "protobufjs/minimal.js";
import { must } from "../base/assert.ts";
import type { FieldSchema, MessageSchema, Schema } from "./proto-schema.ts";
import { enumCodec, scalars, type ValueCodec, wire } from "./proto-values.ts";

type Fields = Record<string, unknown>;

interface Field {
  readonly number: number;
  readonly name: string;
  readonly rule: FieldSchema[3];
  /** The property that names this field while it is set. */
  readonly oneof: string | undefined;
  readonly value: ValueCodec;
}

/** Messages that are nested deeper are refused, so that they cannot exhaust the stack. */
const depthMax = 100;
const keyTag = (1 << 3) | wire.delimited;

/** The codecs of a schema's types. Each is made when it is first needed. */
export class ProtoTypes {
  readonly #schema: Schema;
  readonly #codecs = new Map<string, ValueCodec>(Object.entries(scalars));

  constructor(schema: Schema) {
    this.#schema = schema;
  }

  /** Fields that are null or undefined are left out; all others are written, even if they have the default. */
  encode(name: string, message: object): Buffer {
    const writer = protobuf.Writer.create();
    this.#message(name).writeFields(writer, message, 0);
    return writer.finish() as Buffer;
  }

  /** Unknown fields are dropped. Fields of type `bytes` share the memory of `bytes`. Throws if these are damaged. */
  decode(name: string, bytes: Buffer): unknown {
    return this.#message(name).readFields(protobuf.Reader.create(bytes), 0);
  }

  #message(name: string): MessageCodec {
    return this.#codec(name) as MessageCodec;
  }

  #codec(name: string): ValueCodec {
    const known = this.#codecs.get(name);
    if (known !== undefined) return known;
    const { messages, enums } = this.#schema;
    const describe = messages[name];
    const codec =
      describe === undefined
        ? enumCodec(must(enums[name], `the type ${name}`)())
        : new MessageCodec(name, describe, (type) => this.#codec(type));
    this.#codecs.set(name, codec);
    return codec;
  }
}

interface Layout {
  readonly blank: () => Fields;
  readonly fields: readonly Field[];
  readonly byNumber: readonly (Field | undefined)[];
}

class MessageCodec implements ValueCodec {
  readonly wireType = wire.delimited;
  readonly #name: string;
  readonly #describe: () => MessageSchema;
  readonly #codecOf: (type: string) => ValueCodec;
  #layout: Layout | undefined;

  constructor(name: string, describe: () => MessageSchema, codecOf: (type: string) => ValueCodec) {
    this.#name = name;
    this.#describe = describe;
    this.#codecOf = codecOf;
  }

  blank(): Fields {
    return (this.#layout ?? this.#layOut()).blank();
  }

  read(reader: protobuf.Reader, depth: number): Fields {
    const outerEnd = enter(reader);
    const message = this.readFields(reader, depth + 1);
    reader.len = outerEnd;
    return message;
  }

  write(writer: protobuf.Writer, value: unknown, depth: number): void {
    this.writeFields(writer.fork(), value, depth + 1);
    writer.ldelim();
  }

  readFields(reader: protobuf.Reader, depth: number): Fields {
    if (depth > depthMax) throw new RangeError(`${this.#name} is nested too deeply`);
    const { blank, byNumber } = this.#layout ?? this.#layOut();
    const message = blank();
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      const field = byNumber[tag >>> 3];
      if (field === undefined) reader.skipType(tag & 7);
      else readField(reader, field, tag & 7, message, depth);
    }
    return message;
  }

  writeFields(writer: protobuf.Writer, message: unknown, depth: number): void {
    if (depth > depthMax) throw new RangeError(`${this.#name} is nested too deeply`);
    if (!isObject(message)) throw new TypeError(`${this.#name} must be an object`);
    for (const field of (this.#layout ?? this.#layOut()).fields) {
      const value = message[field.name];
      if (value !== undefined && value !== null) writeField(writer, field, value, depth);
    }
  }

  #layOut(): Layout {
    const { blank, fields: rows } = this.#describe();
    const fields = rows.map(([number, name, type, rule, oneof]) => ({
      number,
      name,
      rule,
      oneof,
      value: this.#codecOf(type),
    }));
    const byNumber: Field[] = [];
    for (const field of fields) byNumber[field.number] = field;
    this.#layout = { blank, fields, byNumber };
    return this.#layout;
  }
}

function readField(
  reader: protobuf.Reader,
  { name, rule, oneof, value }: Field,
  wireType: number,
  message: Fields,
  depth: number,
): void {
  if (rule === "single") {
    message[name] = value.read(reader, depth);
    if (oneof !== undefined) message[oneof] = name;
  } else if (rule === "map") {
    readEntry(reader, value, message[name] as Fields, depth);
  } else if (wireType === wire.delimited && value.wireType !== wire.delimited) {
    const outerEnd = enter(reader);
    while (reader.pos < reader.len) (message[name] as unknown[]).push(value.read(reader, depth));
    reader.len = outerEnd;
  } else {
    (message[name] as unknown[]).push(value.read(reader, depth));
  }
}

function readEntry(reader: protobuf.Reader, codec: ValueCodec, map: Fields, depth: number): void {
  const outerEnd = enter(reader);
  let key = "";
  let value: unknown;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag >>> 3 === 1) key = reader.string();
    else if (tag >>> 3 === 2) value = codec.read(reader, depth);
    else reader.skipType(tag & 7);
  }
  reader.len = outerEnd;
  // An assignment to this key would otherwise change the prototype.
  if (key === "__proto__") {
    Object.defineProperty(map, key, { enumerable: true, configurable: true, writable: true });
  }
  map[key] = value ?? codec.blank();
}

/** Reads a length, and limits the reader to that many bytes. Returns the limit that it had before. */
function enter(reader: protobuf.Reader): number {
  const outerEnd = reader.len;
  const end = reader.uint32() + reader.pos;
  if (end > outerEnd) throw new RangeError("a field is longer than its message");
  reader.len = end;
  return outerEnd;
}

function writeField(writer: protobuf.Writer, field: Field, given: unknown, depth: number): void {
  const { number, name, rule, value } = field;
  if (rule === "single") {
    value.write(writer.uint32((number << 3) | value.wireType), given, depth);
    return;
  }
  const tag = (number << 3) | wire.delimited;
  if (rule === "map") {
    if (!isObject(given)) throw new TypeError(`${name} must be an object`);
    for (const key of Object.keys(given)) {
      writer.uint32(tag).fork().uint32(keyTag).string(key);
      value.write(writer.uint32((2 << 3) | value.wireType), given[key], depth);
      writer.ldelim();
    }
    return;
  }
  if (!Array.isArray(given)) throw new TypeError(`${name} must be an array`);
  if (value.wireType === wire.delimited) {
    for (const item of given) value.write(writer.uint32(tag), item, depth);
  } else if (given.length > 0) {
    writer.uint32(tag).fork();
    for (const item of given) value.write(writer, item, depth);
    writer.ldelim();
  }
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}
