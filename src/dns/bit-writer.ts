/**
 * Writes big-endian fields of up to 32 bits. It replaces dns2's writer, which uses one array element per bit and
 * converts the whole array after each record, in quadratic time.
 */
export class BitWriter {
  #bytes = Buffer.allocUnsafe(128).fill(0);
  #bits = 0;

  write(value: number, bits: number): void {
    if (this.#bits + bits > this.#bytes.length * 8)
      this.#bytes = Buffer.concat([this.#bytes], this.#bytes.length * 2);
    this.patch(this.#bits, value, bits);
    this.#bits += bits;
  }

  /** Fills in a field that was written as 0. */
  patch(offset: number, value: number, bits: number): void {
    for (let at = offset, shift = bits - 1; shift >= 0; at += 1, shift -= 1) {
      if (((value >>> shift) & 1) === 0) continue;
      const byteIndex = at >> 3;
      const bitMask = 0x80 >> (at & 7);
      this.#bytes[byteIndex] = (this.#bytes[byteIndex] ?? 0) | bitMask;
    }
  }

  bitLength(): number {
    return this.#bits;
  }

  byteLength(): number {
    return this.#bits / 8;
  }

  toBuffer(): Buffer {
    return this.#bytes.subarray(0, this.byteLength());
  }
}
