import { createCipheriv, randomBytes, scryptSync } from "node:crypto";

/** A key file of restic with the same password, which opens in no time. restic's own takes half a second at each start. */
export function cheapKey(file: Buffer, password: Buffer): Buffer {
  const key: { N: number; r: number; p: number; salt: string; data: string } = JSON.parse(
    String(file),
  );
  const derive = (cost: { N: number; r: number; p: number }) =>
    scryptSync(password, Buffer.from(key.salt, "base64"), 64, { ...cost, maxmem: 2 ** 28 });
  const old = Buffer.from(key.data, "base64");
  const master = crypt(derive(key), old.subarray(0, 16), old.subarray(16, -16));
  const cost = { N: 2, r: 1, p: 1 };
  const data = encrypt(derive(cost), master);
  return Buffer.from(JSON.stringify({ ...key, ...cost, data: data.toString("base64") }));
}

/** Encrypts and authenticates as restic does, with a key of 64 bytes. */
export function encrypt(secret: Buffer, plain: Buffer): Buffer {
  const nonce = randomBytes(16);
  const text = crypt(secret, nonce, plain);
  return Buffer.concat([nonce, text, poly1305Aes(secret.subarray(32), nonce, text)]);
}

function crypt(secret: Buffer, nonce: Buffer, text: Buffer): Buffer {
  return createCipheriv("aes-256-ctr", secret.subarray(0, 32), nonce).update(text);
}

function poly1305Aes(key: Buffer, nonce: Buffer, text: Buffer): Buffer {
  const numberOf = (bytes: Iterable<number>) =>
    BigInt(`0x${Buffer.from([...bytes].reverse()).toString("hex")}`);
  const factor = numberOf(key.subarray(16)) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < text.length; at += 16)
    sum = ((sum + numberOf([...text.subarray(at, at + 16), 1])) * factor) % (2n ** 130n - 5n);
  sum += numberOf(createCipheriv("aes-128-ecb", key.subarray(0, 16), null).update(nonce));
  return Buffer.from(BigInt.asUintN(128, sum).toString(16).padStart(32, "0"), "hex").reverse();
}
