import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject } from "node:crypto";
import { assert, must } from "../../base/assert.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import type { Cipher } from "./cipher.ts";

/** A key that encrypts the records on one manager's disk. */
export interface DataKey {
  /** 32 random bits that identify the key. */
  readonly id: number;
  /** 32 bytes. */
  readonly key: Uint8Array;
}

// Format of encrypted bytes: id of the key u32, nonce, ciphertext, tag.
const idBytes = 4;
const nonceBytes = 12;
const tagBytes = 16;
const headerBytes = idBytes + nonceBytes;
const noncePrefixBytes = 7;
const nonceCountMax = 2 ** 40 - 1;
const keyBytes = 32;

/** How many bytes encrypting adds. */
export const cipherOverheadBytes: number = headerBytes + tagBytes;

/** Maximum number of keys. After a restart only keys that are still in use on disk remain. */
const keysMax = 32;

/**
 * Encrypts records with AES-256-GCM. The newest key encrypts; all keys can open. A nonce is a random prefix and a counter,
 * because fully random nonces could repeat in a log that is written for years.
 */
export class DataKeys implements Cipher {
  readonly #random: Random;
  readonly #keys: DataKey[];
  readonly #objects = new Map<number, KeyObject>();
  #noncePrefix: Uint8Array;
  #nonceCount = 0;

  /** `keys` are ordered from oldest to newest. */
  constructor(keys: readonly DataKey[], random: Random) {
    assert(keys.length > 0, "at least one key is needed");
    this.#random = random;
    this.#keys = [...keys];
    this.#noncePrefix = random.bytes(noncePrefixBytes);
    for (const { id, key } of keys) this.#objects.set(id, createSecretKey(key));
  }

  /** Creates an instance with one new key. */
  static create(random: Random): DataKeys {
    return new DataKeys([newDataKey(random)], random);
  }

  /** All keys, from oldest to newest. */
  get keys(): readonly DataKey[] {
    return this.#keys;
  }

  /** Adds a key and encrypts with it from now on. The caller must have stored the key before. */
  add(key: DataKey): void {
    this.#keys.push(key);
    this.#objects.set(key.id, createSecretKey(key.key));
  }

  /** Removes the keys that are older than this one. The caller must know that nothing is encrypted with them any more. */
  forgetBefore(id: number): void {
    const count = Math.max(
      0,
      this.#keys.findIndex((key) => key.id === id),
    );
    for (const { id: old } of this.#keys.splice(0, count)) this.#objects.delete(old);
  }

  encrypt(plain: Uint8Array, context: Uint8Array): Buffer {
    const { id } = this.#newest();
    const stored = Buffer.allocUnsafe(headerBytes + plain.length + tagBytes);
    stored.writeUInt32BE(id, 0);
    this.#writeNonce(stored);
    const nonce = stored.subarray(idBytes, headerBytes);
    const cipher = createCipheriv("aes-256-gcm", must(this.#objects.get(id), "data key"), nonce);
    cipher.setAAD(context);
    stored.set(cipher.update(plain), headerBytes);
    cipher.final(); // GCM returns no more bytes here.
    stored.set(cipher.getAuthTag(), headerBytes + plain.length);
    return stored;
  }

  open(stored: Uint8Array, context: Uint8Array): Buffer {
    const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
    if (bytes.length < cipherOverheadBytes) throw unreadable("it is too short");
    const id = bytes.readUInt32BE(0);
    const key = this.#objects.get(id);
    if (key === undefined) {
      throw unreadable(`it needs data key ${nameOf(id)}, which this manager does not have`);
    }
    const nonce = bytes.subarray(idBytes, headerBytes);
    const decipher = createDecipheriv("aes-256-gcm", key, nonce, { authTagLength: tagBytes });
    decipher.setAAD(context);
    decipher.setAuthTag(bytes.subarray(bytes.length - tagBytes));
    const plain = decipher.update(bytes.subarray(headerBytes, bytes.length - tagBytes));
    try {
      decipher.final();
    } catch (error) {
      throw unreadable("it was altered, or belongs to another record", error);
    }
    return plain;
  }

  isCurrent(stored: Uint8Array): boolean {
    const id = this.#newest().id;
    const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
    return bytes.length >= idBytes && bytes.readUInt32BE(0) === id;
  }

  #newest(): DataKey {
    return must(this.#keys.at(-1), "data key");
  }

  #writeNonce(stored: Buffer): void {
    if (this.#nonceCount >= nonceCountMax) {
      this.#noncePrefix = this.#random.bytes(noncePrefixBytes);
      this.#nonceCount = 0;
    }
    this.#nonceCount += 1;
    stored.set(this.#noncePrefix, idBytes);
    stored.writeUIntBE(this.#nonceCount, idBytes + noncePrefixBytes, nonceBytes - noncePrefixBytes);
  }
}

/** Creates a key with a random id. */
export function newDataKey(random: Random): DataKey {
  return {
    id: Buffer.from(random.bytes(idBytes)).readUInt32BE(0),
    key: random.bytes(keyBytes),
  };
}

/** Whether another key may be added to `count` keys. */
export function mayAddKey(count: number): boolean {
  return count < keysMax;
}

/** The name of a key in messages. */
export function nameOf(id: number): string {
  return id.toString(16).padStart(8, "0");
}

function unreadable(why: string, cause?: unknown): ClusterError {
  return new ClusterError("DATA_LOSS", why, { cause });
}
