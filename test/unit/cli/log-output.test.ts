import assert from "node:assert/strict";
import { LogOutput } from "../../../src/cli/text/log-output.ts";

describe("the output of a log", () => {
  function written(isTTY: boolean, chunks: readonly Buffer[]): Buffer {
    const all: Buffer[] = [];
    const output = new LogOutput({ isTTY, write: (data) => all.push(Buffer.from(data)) > 0 });
    for (const chunk of chunks) output.write(chunk);
    output.end();
    return Buffer.concat(all);
  }

  for (const { name, given, want } of [
    { name: "text", given: "grün\tb\r\n", want: "grün\tb\r\n" },
    { name: "colours", given: "\x1b[1;31ma\x1b(B\x1b[m\x1b[8mb", want: "ab" },
    { name: "a title", given: "\x1b]0;a\x07", want: "\\x1b]0;a\\x07" },
    { name: "the cursor", given: "a\r\b\x1b[2J\u009bH", want: "a\\r\\x08\\x1b[2J\\u009bH" },
    { name: "a sequence around a colour", given: "\x1b\x1b[mc\x1b[", want: "\\x1bc\\x1b[" },
    { name: "invalid UTF-8", given: Buffer.of(0x9b, 0x48), want: "\ufffdH" },
  ]) {
    it(`is text on a terminal, and unchanged in a pipe: ${name}`, () => {
      const bytes = Buffer.from(given);
      for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
        assert.equal(String(written(true, chunks)), want);
        assert.deepEqual(written(false, chunks), bytes);
      }
    });
  }
});
