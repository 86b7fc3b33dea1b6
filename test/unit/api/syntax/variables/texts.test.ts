import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { maskOf } from "../../../../../src/api/syntax/variables/mask.ts";
import { readVariableArguments } from "../../../../../src/cli/env/parse-values.ts";
import { checkEnvFile } from "../../../../../src/project/variables/check-env-file.ts";
import { envText, valuesIn } from "../../../../../src/project/variables/env-texts.ts";
import { importedFile } from "../../../../../src/project/variables/stored-files.ts";

describe("a file of variables", () => {
  const text = `# ours\nexport A=#fff\n\nB = 'x $y' # why\nC="one\ntwo\\n"\nD= # none\nE=grüß=#1  \nCOMPOSE_FILE=a`;
  const wide = () => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le");
  for (const [name, bytes] of Object.entries({
    "UTF-8": Buffer.from(text),
    "a byte order mark and CRLF": Buffer.from(wide().toString("utf16le")),
    CR: Buffer.from(text.replaceAll("\n", "\r")),
    "UTF-16 LE": wide(),
    "UTF-16 BE": wide().swap16(),
  })) {
    it(`is read with ${name}`, () => {
      assert.deepEqual(importedFile("env", "f", checkEnvFile(bytes, "f").text).Values, {
        A: "#fff",
        B: "x $y",
        C: "one\ntwo\n",
        D: "# none",
        E: "grüß=#1",
      });
    });
  }

  for (const [given, message] of [
    ['A="hunter', "f:1: the quote is not closed"],
    ["A=1\nhunter", "f:2: this line has no value; write NAME=value, or remove it"],
    ["-----BEGIN KEY-----", "f:1: this line is not NAME=value"],
    ["A=1\nB=ü", "f:2: not UTF-8 text; save the file as UTF-8"],
    ["# nothing", "f has no variables to store"],
  ] as const) {
    it(`is refused with "${message}"`, () => {
      assert.throws(() => checkEnvFile(Buffer.from(given, "latin1"), "f"), { message });
    });
  }

  it("can be written for any value", () => {
    const values = new Map(
      ["", "a'b\"$c\\n", "$$ #\n", "\r", "a\\"].map((value, at) => [`V${at}`, value]),
    );
    assert.deepEqual(valuesIn(envText(values)), values);
  });
});

describe("a value from standard input", () => {
  const read = (text: string) => readVariableArguments(["A"], Readable.from([Buffer.from(text)]));
  it("loses only its last line break", async () => {
    assert.deepEqual(await read("\ufeff a\nb\r\n"), { A: " a\nb" });
  });
  it("may not be empty", () => assert.rejects(read("\n"), /write A=/));
});

describe("the mask of stored values", () => {
  for (const [value, text, want] of [
    ["Hunter22", "web:xhunter22", "web:x(hidden)"],
    ['a"b\\c', JSON.stringify('a"b\\c'), '"(hidden)"'],
    ["first line\nsecond line", "  second line", "  (hidden)"],
    ["80:hunter22", '"hunter22" is no port', '"(hidden)" is no port'],
    ["prod", "prod product", "(hidden) product"],
    ["1", "release 1", "release 1"],
  ] as const)
    it(`makes ${want} of ${text}`, () => assert.equal(maskOf([value])(text), want));
});
