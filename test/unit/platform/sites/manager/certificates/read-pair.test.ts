import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync } from "node:crypto";
import { oids } from "../../../../../../src/ca/x509/der-writer.ts";
import { readPair } from "../../../../../../src/platform/sites/manager/certificates/read-pair.ts";
import { OutsideCa } from "../../../../../support/certificates/site-certificates.ts";

describe("reading a certificate and its key", () => {
  const ca = new OutsideCa();
  const names = ["shop.example.com", "*.Example.org", "192.0.2.1"];
  const { cert, key } = ca.issue({ names });
  const leaf = cert.replace(ca.root, "");
  const both = (pair: { cert: string; key: string }) => pair.cert + pair.key;
  const keyAs = (options: { type: "sec1" | "pkcs8"; cipher?: string; passphrase?: string }) =>
    createPrivateKey(key)
      .export({ ...options, format: "pem" })
      .toString();
  const locked = { cipher: "aes-256-cbc", passphrase: "x" };

  const good = {
    "the chain first": cert + key,
    "the key first, and the root before the leaf": key + ca.root + leaf,
    "line ends of Windows": (cert + key).replaceAll("\n", "\r\n"),
    "no line end between the files": cert.trimEnd() + key,
    "comments and empty lines": `Bag Attributes\n\n${leaf}\n\nsubject=x\n${ca.root}\n${key}`,
    "a key in the old format": cert + keyAs({ type: "sec1" }),
  };
  for (const [name, text] of Object.entries(good)) {
    it(`takes ${name}`, () => {
      const read = readPair("secret s", text);
      assert.deepEqual(
        [read.chain, read.key, read.names],
        [cert, key, ["shop.example.com", "*.example.org"]],
      );
    });
  }

  it("takes RSA", () => {
    const pair = ca.issue({ names }, generateKeyPairSync("rsa", { modulusLength: 2048 }));
    assert.equal(readPair("secret s", both(pair)).key, pair.key);
  });

  const bad: readonly (readonly [string, () => string, RegExp])[] = [
    ["another key", () => cert + ca.issue({ names }).key, /does not fit its key/],
    ["no key", () => cert, /no private key/],
    ["two keys", () => cert + key + key, /several private keys/],
    ["no certificate", () => key, /has no certificate/],
    ["a password", () => "hunter2", /has no certificate/],
    ["a damaged certificate", () => cert.replace("\nMI", "\nAA") + key, /cannot be read/],
    ["a damaged key", () => cert + key.replace("\nMI", "\nAA"), /key is damaged/],
    ["a passphrase", () => cert + keyAs({ type: "pkcs8", ...locked }), /has a passphrase/],
    ["an old passphrase", () => cert + keyAs({ type: "sec1", ...locked }), /has a passphrase/],
    ["no name", () => both(ca.issue({ names: [] })), /no DNS name/],
    ["a client", () => both(ca.issue({ names, usage: oids.clientAuth })), /not for servers/],
    [
      "a short key",
      () => both(ca.issue({ names }, generateKeyPairSync("rsa", { modulusLength: 1024 }))),
      /do not accept its key/,
    ],
    ["Ed25519", () => both(ca.issue({ names }, generateKeyPairSync("ed25519"))), /its key: use/],
    [
      "more than a proxy takes",
      () => both(ca.issue({ names: Array(110).fill("a".repeat(100)) })),
      /more than 15000 bytes/,
    ],
    ["a large file", () => cert + key + " ".repeat(70_000), /too large/],
  ];
  for (const [name, text, want] of bad) {
    it(`refuses ${name}`, () => {
      const message = new RegExp(`^secret s: .*${want.source}`);
      assert.throws(() => readPair("secret s", text()), { code: "INVALID_ARGUMENT", message });
    });
  }
});
