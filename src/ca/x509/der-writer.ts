/** A value in DER (X.690): its tag, its length and its content. */
export type Asn1 = { readonly der: Buffer };

const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  oid: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  implicit: 0x80,
  explicit: 0xa0,
} as const;

/** Object identifiers of certificates and requests. */
export const oids = {
  commonName: "2.5.4.3",
  organization: "2.5.4.10",
  organizationalUnit: "2.5.4.11",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
  ecdsaWithSha384: "1.2.840.10045.4.3.3",
  sha256WithRsa: "1.2.840.113549.1.1.11",
  subjectKeyIdentifier: "2.5.29.14",
  keyUsage: "2.5.29.15",
  subjectAltName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  authorityKeyIdentifier: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
} as const;

export function sequence(...items: Asn1[]): Asn1 {
  return tagged(tags.sequence, ...items.map(encode));
}

export function set(...items: Asn1[]): Asn1 {
  return tagged(tags.set, ...items.map(encode));
}

export function oid(dotted: string): Asn1 {
  const [first = 0, second = 0, ...rest] = dotted.split(".").map(Number);
  const bytes = [40 * first + second, ...rest].flatMap((arc) =>
    digits(arc, 128).map((digit, at, all) => (at < all.length - 1 ? digit | 0x80 : digit)),
  );
  return tagged(tags.oid, Buffer.from(bytes));
}

/** A non-negative integer given as big-endian bytes. */
export function integer(bytes: Uint8Array): Asn1 {
  let start = 0;
  while (start < bytes.length - 1 && bytes[start] === 0) start += 1;
  const body = bytes.subarray(start);
  return tagged(tags.integer, Buffer.from((body[0] ?? 0) >= 0x80 ? [0] : []), body);
}

export function boolean(value: boolean): Asn1 {
  return tagged(tags.boolean, Buffer.from([value ? 0xff : 0]));
}

export function nothing(): Asn1 {
  return tagged(tags.null);
}

export function octetString(bytes: Uint8Array): Asn1 {
  return tagged(tags.octetString, bytes);
}

/** The last `unusedBits` bits of the last byte are not part of the value. */
export function bitString(bytes: Uint8Array, unusedBits = 0): Asn1 {
  return tagged(tags.bitString, Buffer.from([unusedBits]), bytes);
}

export function utf8(text: string): Asn1 {
  return tagged(tags.utf8, Buffer.from(text));
}

/** UTCTime until 2049, GeneralizedTime from 2050 on (RFC 5280 section 4.1.2.5). */
export function time(ms: number): Asn1 {
  const date = new Date(ms);
  const text = date.toISOString().replace(/[-T:]|\.\d+/g, "");
  return date.getUTCFullYear() < 2050
    ? tagged(tags.utcTime, Buffer.from(text.slice(2)))
    : tagged(tags.generalizedTime, Buffer.from(text));
}

/** `[number]` around items. The number is at most 30. */
export function explicit(number: number, ...items: Asn1[]): Asn1 {
  return tagged(tags.explicit | number, ...items.map(encode));
}

/** `[number]` in place of a primitive value's own tag. The number is at most 30. */
export function implicit(number: number, bytes: Uint8Array): Asn1 {
  return tagged(tags.implicit | number, bytes);
}

/** Wraps a value that is already in DER. It is not checked. */
export function embed(trustedDer: Uint8Array): Asn1 {
  return { der: Buffer.from(trustedDer) };
}

export function encode(value: Asn1): Buffer {
  return value.der;
}

/** A distinguished name with one attribute in each set. */
export function distinguishedName(...attributes: readonly (readonly [string, string])[]): Asn1 {
  return sequence(...attributes.map(([type, value]) => set(sequence(oid(type), utf8(value)))));
}

function tagged(tag: number, ...parts: Uint8Array[]): Asn1 {
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  const length = digits(size, 256);
  const head = size < 0x80 ? [tag, size] : [tag, 0x80 | length.length, ...length];
  return { der: Buffer.concat([Buffer.from(head), ...parts]) };
}

/** The digits of a number, the highest first. */
function digits(value: number, base: number): number[] {
  return value < base ? [value] : [...digits(Math.floor(value / base), base), value % base];
}
