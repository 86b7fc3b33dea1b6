import assert from "node:assert/strict";
import { LogBuffer, linesMax } from "../../../../src/console/pages/logs/log-buffer.ts";
import { jsonLine } from "../../../../src/rest/streams.ts";

function line(nanos: number, Text: string): Buffer {
  const Time = `2026-01-01T00:00:00.${String(nanos).padStart(9, "0")}Z`;
  return Buffer.from(jsonLine({ Time, TaskID: "t1", Stream: "stdout", Text }));
}

describe("the console's log buffer", () => {
  let buffer: LogBuffer;
  const texts = () => buffer.lines().map(({ Text }) => Text);
  beforeEach(() => {
    buffer = new LogBuffer();
  });

  it("sorts lines that arrive byte by byte, and drops their colours", () => {
    const bytes = Buffer.concat([line(2, "  grün"), line(1, "\x1b[31mred\x1b[0m")]);
    for (const byte of bytes) buffer.push(Uint8Array.of(byte));
    assert.deepEqual(texts(), ["red", "  grün"]);
  });

  it("limits the number and the length of lines", () => {
    for (let n = 0; n < linesMax; n += 1) buffer.push(line(n, String(n)));
    buffer.push(line(linesMax, "x".repeat(20_000)));
    assert.deepEqual([texts().length, texts()[0]], [linesMax, "1"]);
    assert.match(texts().at(-1) ?? "", /^x{4096}…$/);
  });

  const bar = Array.from({ length: 101 }, (_, percent) => `\r${"#".repeat(60)} ${percent}%`);
  for (const { name, given, want } of [
    { name: "drops the reset of tput", given: ["\x1b[38:5:1ma\x1b(B\x1b[m\tb"], want: /^a\tb$/ },
    {
      name: "drops titles and the targets of links",
      given: ["\x1b]0;title\x07see \x1b]8;;file:///a\x1b\\this\x1b]8;;\x1b\\"],
      want: /^see this$/,
    },
    { name: "shows the last state of a progress bar", given: bar, want: /^#{60} 100%$/ },
  ]) {
    it(name, () => {
      buffer.push(line(1, given.join("")));
      assert.match(texts().join("\n"), want);
    });
  }

  it("drops the lines that a further request repeats", () => {
    buffer.push(line(2, "b"));
    buffer.resume();
    buffer.push(Buffer.concat([line(1, "a"), line(2, "b"), line(3, "c"), line(3, "d")]));
    assert.deepEqual(texts(), ["b", "c", "d"]);
  });

  it("tells lines from what the daemon says of missing ones", () => {
    for (const key of ["warning", "error"]) {
      buffer.push(Buffer.from(jsonLine({ [key]: `this ${key}` })));
      assert.deepEqual([buffer.error, texts()], [`this ${key}`, []]);
    }
  });
});
