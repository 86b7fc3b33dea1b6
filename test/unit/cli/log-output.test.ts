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
    { name: "colours", given: "\x1b[1;31ma\x1b(B\x1b[m\x1b[8mb", want: "\x1b[1;31ma\x1b[0mb" },
    {
      name: "styles without an end",
      given: "\x1b[32ma\r\nb\n\x1b[01mc",
      want: "\x1b[32ma\x1b[0m\r\nb\n\x1b[1mc\x1b[0m",
    },
    {
      name: "hidden text",
      given: "\x1b[31;41;08;7;5;48;5;1;48;2;1;3;4ma",
      want: "\x1b[31ma\x1b[0m",
    },
    {
      name: "the colours of backgrounds",
      given: "\x1b[30;97;38;5;16;38;5;255;38;2;0;43;54;38;2;256;0;0;38ma",
      want: "\x1b[39;39;39;39;39;39;39ma\x1b[0m",
    },
    {
      name: "more colours",
      given: "\x1b[38;5;3;38;5;208;38:2::255:8:0ma",
      want: "\x1b[38;5;3;38;5;208;38;2;255;8;0ma\x1b[0m",
    },
    { name: "a title", given: "\x1b]0;a\x07", want: "\\x1b]0;a\\x07" },
    { name: "the cursor", given: "a\r\b\x1b[2J\u009bH", want: "a\\r\\x08\\x1b[2J\\u009bH" },
    { name: "a sequence around a colour", given: "\x1b\x1b[mc\x1b[", want: "\\x1b\x1b[0mc\\x1b[" },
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
