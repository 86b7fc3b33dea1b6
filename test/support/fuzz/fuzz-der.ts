import assert from "node:assert/strict";
import { createRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { createKeyAndCsr, publicKeyOfCsr } from "../../../src/ca/x509/csr.ts";
import { DerReader } from "../../../src/ca/x509/der-reader.ts";
import { decodePem, encodePem } from "../../../src/ca/x509/pem.ts";
import type { FuzzTarget } from "./fuzz.ts";

const label = "CERTIFICATE REQUEST";
const constructedBit = 0x20;
const csr = decodePem(createKeyAndCsr().csrPem, label);
const certificate = decodePem(createRootCa(1_760_000_000_000).certificatePem, "CERTIFICATE");
const samples = [Buffer.from(csr), Buffer.from(certificate)];

/** Certificate requests in DER, as joining nodes send them. */
export const derTargets: readonly FuzzTarget[] = [
  { name: "DER", samples, run: readAll },
  {
    name: "certificate requests",
    samples,
    run(input) {
      const key = publicKeyOfCsr(encodePem(input, label));
      // Only a request with a valid signature gets here, so the change must be outside the signed part.
      assert.ok(key.equals(publicKeyOfCsr(encodePem(csr, label))));
    },
  },
];

/** Reads the values of all levels. Each must be complete, and the position must advance. */
function readAll(input: Uint8Array): void {
  const waiting = [input];
  for (let level = waiting.pop(); level !== undefined; level = waiting.pop()) {
    const reader = new DerReader(level);
    let at = 0;
    while (!reader.atEnd) {
      const { tag, content, raw } = reader.next();
      assert.ok(Buffer.from(raw).equals(level.subarray(at, at + raw.length)));
      assert.ok(raw.length >= content.length + 2);
      at += raw.length;
      if ((tag & constructedBit) !== 0) waiting.push(content);
    }
    assert.equal(at, level.length);
  }
}
