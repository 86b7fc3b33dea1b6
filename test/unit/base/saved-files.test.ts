import assert from "node:assert/strict";
import { variableValue } from "../../../src/api/syntax/secret-value.ts";
import { cleanPem, decodeLeniently } from "../../../src/base/decode-text.ts";
import { ignorePatterns } from "../../../src/base/file-selection/dockerignore.ts";
import { splitPem } from "../../../src/ca/x509/pem.ts";
import { OutsideCa } from "../../support/certificates/site-certificates.ts";

const wide = (text: string) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le");
const encodings = {
  "UTF-8 with a byte order mark": (text: string) => Buffer.from(`\ufeff${text}`),
  "UTF-16": wide,
  "big-endian UTF-16": (text: string) => wide(text).swap16(),
};

describe("files as people save them", () => {
  const { root } = new OutsideCa();

  for (const [name, encode] of Object.entries(encodings)) {
    it(`are read from ${name}`, () => {
      assert.equal(variableValue("s", "S", encode(" pä55 \n")), " pä55 ");
      assert.deepEqual(ignorePatterns(decodeLeniently(encode(".env\nüber\n"))), [".env", "über"]);
      assert.equal(cleanPem(encode(root)), root);
    });
  }

  for (const end of [" \n", "\t\r\n", "\n    ", "\n\n", "\u00a0\n", "\r"]) {
    it(`may have ${encodeURI(end)} between the lines of PEM`, () => {
      assert.deepEqual(splitPem(root.replaceAll("\n", end), "CERTIFICATE"), [root]);
    });
  }

  it("may have rules that PowerShell has appended, and comments in Latin-1", () => {
    const parts = [Buffer.from("# für\nlogs\n", "latin1"), Buffer.from(".env\r\n", "utf16le")];
    assert.deepEqual(ignorePatterns(decodeLeniently(Buffer.concat(parts))), ["logs", ".env"]);
  });
});
