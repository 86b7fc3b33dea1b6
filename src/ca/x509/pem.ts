import type { KeyObject } from "node:crypto";
import { cleanPem } from "../../base/decode-text.ts";
import { type ClusterError, invalidArgument } from "../../base/errors.ts";

const pemCharsMax = 16 * 1024;
const blocksMax = 16;

/** Decodes a text that consists of one PEM block with this label. Throws INVALID_ARGUMENT for anything else. */
export function decodePem(text: string, label: string): Uint8Array {
  if (text.length > pemCharsMax) throw invalid(label, `is longer than ${pemCharsMax} characters`);
  const lines = cleanPem(text).trim().split("\n");
  if (lines.shift() !== `-----BEGIN ${label}-----` || lines.pop() !== `-----END ${label}-----`) {
    throw invalid(label, "is not one PEM block of that kind");
  }
  const base64 = lines.join("");
  if (base64 === "" || base64.length % 4 !== 0 || !/^[A-Za-z0-9+/]+={0,2}$/.test(base64)) {
    throw invalid(label, "is not base64");
  }
  return Buffer.from(base64, "base64");
}

/** Encodes a PEM block that ends with a newline. */
export function encodePem(bytes: Uint8Array, label: string): string {
  const lines =
    Buffer.from(bytes)
      .toString("base64")
      .match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

/** All PEM blocks with this label in a text, in the format of `encodePem`. Throws INVALID_ARGUMENT for more than 16. */
export function splitPem(text: string, label: string): string[] {
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----[^-]*-----END \1-----/g)]
    .filter(([, found]) => found === label)
    .map(([block]) => encodePem(decodePem(block, label), label));
  if (blocks.length > blocksMax) throw invalid(label, `occurs more than ${blocksMax} times`);
  return blocks;
}

/** A private key in PKCS#8, without a passphrase. */
export function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

function invalid(label: string, reason: string): ClusterError {
  return invalidArgument(`the ${label.toLowerCase()} ${reason}`);
}
