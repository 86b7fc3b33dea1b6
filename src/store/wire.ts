// Encodes protobuf fields directly, so that each object is encoded only once and its size is known before it is put
// into a message.

const lengthDelimited = 2;
const signedMax = 2 ** 63;
/** The length of a negative integer (protobuf, "Encoding"). */
const negativeBytes = 10;
const writerBytes = 4 * 1024;

/** A field that contains encoded bytes: tag, length and content. */
export function bytesField(field: number, content: Uint8Array): readonly Uint8Array[] {
  return [varints((field << 3) | lengthDelimited, content.length), content];
}

/** A field that contains a non-negative integer up to 2^53 - 1. */
export function numberField(field: number, value: number): Uint8Array {
  return varints(field << 3, value);
}

function varints(...values: readonly number[]): Uint8Array {
  const bytes: number[] = [];
  for (let value of values) {
    while (value > 127) {
      bytes.push((value % 128) | 128);
      value = Math.floor(value / 128);
    }
    bytes.push(value);
  }
  return new Uint8Array(bytes);
}

/**
 * Iterates over the fields of a message without decoding their content. `next` throws RangeError for data that is not a
 * message.
 */
export class FieldReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #offset: number;
  /** The number of the current field. */
  field = 0;
  /** The offset of its tag. */
  tagStart = 0;
  /** The offset of its content, if it is a string, bytes or a message. */
  start = 0;
  /** The offset after its content. For an integer, `start` and `end` are both the offset after it. */
  end = 0;
  /** Its value, if it is an integer. */
  value = 0;
  isLengthDelimited = false;

  /** Reads all of the bytes, or those from `start` up to but not including `end`. */
  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#offset = start;
    this.#end = end;
  }

  /** Moves to the next field. Returns false at the end. */
  next(): boolean {
    if (this.#offset >= this.#end) return false;
    this.tagStart = this.#offset;
    const tag = this.#varint();
    this.field = Math.floor(tag / 8);
    const wireType = tag % 8;
    this.isLengthDelimited = wireType === lengthDelimited;
    if (wireType === 0) this.value = this.#varint();
    const length = this.#lengthOf(wireType);
    this.start = this.#offset;
    this.end = this.#offset + length;
    if (this.field === 0 || this.end > this.#end) throw new RangeError("not a message");
    this.#offset = this.end;
    return true;
  }

  /** The content of the field as bytes. */
  content(): Uint8Array {
    return this.#bytes.subarray(this.start, this.end);
  }

  /** The content of the field as a string. */
  text(): string {
    return this.#bytes.toString("utf8", this.start, this.end);
  }

  /** A reader for the message in the field. */
  inner(): FieldReader {
    return new FieldReader(this.#bytes, this.start, this.end);
  }

  /** The value of a signed integer field. */
  signed(): number {
    if (this.value < signedMax) return this.value;
    // It consists of ten bytes of seven bits each. `value` has lost the lowest ones.
    let value = 0n;
    const first = this.end - negativeBytes;
    for (let index = negativeBytes - 1; index >= 0; index -= 1) {
      value = (value << 7n) | BigInt((this.#bytes[first + index] ?? 0) & 127);
    }
    return Number(BigInt.asIntN(64, value));
  }

  #lengthOf(wireType: number): number {
    if (wireType === 0) return 0;
    if (wireType === 1) return 8;
    if (wireType === lengthDelimited) return this.#varint();
    if (wireType === 5) return 4;
    throw new RangeError(`unknown wire type ${wireType}`);
  }

  #varint(): number {
    let value = 0;
    let factor = 1;
    for (let count = 0; count < 10; count += 1) {
      const byte = this.#bytes[this.#offset];
      if (byte === undefined) break;
      this.#offset += 1;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
      factor *= 128;
    }
    throw new RangeError("a number is truncated");
  }
}

/**
 * Writes the fields of a message into a buffer that is reused. As in proto3, fields that are zero or empty are omitted.
 */
export class FieldWriter {
  #bytes: Buffer = Buffer.allocUnsafe(writerBytes);
  #offset = 0;

  /** Writes an integer (except zigzag types), an enumeration's value, or a boolean as 1 or 0. */
  number(field: number, value: number): void {
    if (value === 0) return;
    this.#room(2 * negativeBytes);
    this.#varint(field * 8);
    if (value >= 0) {
      this.#varint(value);
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest > 127n; rest >>= 7n) this.#put(Number(rest & 127n) | 128);
    this.#put(Number(rest));
  }

  text(field: number, value: string): void {
    if (value === "") return;
    const start = this.begin(field);
    this.#room(3 * value.length); // UTF-8 needs at most 3 bytes for each.
    this.#offset += this.#bytes.write(value, this.#offset, "utf8");
    this.end(start);
  }

  bytes(field: number, content: Uint8Array): void {
    const start = this.begin(field);
    this.#room(content.length);
    this.#bytes.set(content, this.#offset);
    this.#offset += content.length;
    this.end(start);
  }

  /** Begins a nested message. The following fields belong to it until `end` is called with the returned offset. */
  begin(field: number): number {
    this.#room(2 * negativeBytes);
    this.#varint(field * 8 + lengthDelimited);
    this.#offset += 1; // One byte, for a length below 128.
    return this.#offset;
  }

  end(start: number): void {
    const length = this.#offset - start;
    let extra = 0;
    for (let rest = length; rest > 127; rest = Math.floor(rest / 128)) extra += 1;
    if (extra > 0) {
      this.#room(extra);
      this.#bytes.copyWithin(start + extra, start, this.#offset);
    }
    this.#offset = start - 1;
    this.#varint(length);
    this.#offset += length;
  }

  /** Number of bytes written since the last `take`. */
  get length(): number {
    return this.#offset;
  }

  /** Returns a copy of the written bytes after `headBytes` that the caller must fill, and clears the writer. */
  take(headBytes = 0): Buffer {
    const message = Buffer.allocUnsafe(headBytes + this.#offset);
    this.#bytes.copy(message, headBytes, 0, this.#offset);
    this.#offset = 0;
    return message;
  }

  #varint(value: number): void {
    let rest = value;
    while (rest > 127) {
      this.#put((rest % 128) | 128);
      rest = Math.floor(rest / 128);
    }
    this.#put(rest);
  }

  #put(byte: number): void {
    this.#bytes[this.#offset] = byte;
    this.#offset += 1;
  }

  #room(count: number): void {
    if (this.#offset + count <= this.#bytes.length) return;
    const more = Buffer.allocUnsafe(2 * (this.#offset + count));
    more.set(this.#bytes.subarray(0, this.#offset));
    this.#bytes = more;
  }
}
