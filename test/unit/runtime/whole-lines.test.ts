import assert from "node:assert/strict";
import { LineJoiner } from "../../../src/runtime/logs/whole-lines.ts";

const long = "x".repeat(16 * 1024);

describe("the whole lines of a log", () => {
  for (const { name, given, want } of [
    { name: "join writes", given: ["1a", "1 b", "1\n", "1c\n"], want: ["0: a b\n", "3: c\n"] },
    { name: "keep streams apart", given: ["1a", "2b\n", "1c\n"], want: ["1: b\n", "0: ac\n"] },
    { name: "end with what is unfinished", given: ["1a", "1b"], want: ["0: ab"] },
    { name: "have a limit", given: [`1${long}`, "1a\n"], want: [`0: ${long}`, "0: a\n"] },
    { name: "reach it exactly", given: ["1a", `1${long}`], want: [`0: a${long.slice(1)}`, "0: x"] },
    { name: "do not count the line break", given: [`1${long}`, "1\n"], want: [`0: ${long}\n`] },
    {
      name: "end at a gap",
      given: ["1a", "!gap\n", "1b\n"],
      want: ["0: a\n", "1: gap\n", "2: b\n"],
    },
  ]) {
    it(name, () => {
      // The first character is the number of the stream, or "!" for a notice.
      const entries = given.map((text, atMs) => ({
        atMs,
        nanos: 0,
        stream: text.startsWith("1") ? ("stdout" as const) : ("stderr" as const),
        data: Buffer.from(text.slice(1)),
        isNotice: text.startsWith("!"),
      }));
      const joiner = new LineJoiner();
      const lines = [...joiner.pushAll(entries), ...joiner.unfinished()];
      assert.deepEqual(
        lines.map(({ atMs, data }) => `${atMs}: ${Buffer.from(data)}`),
        want,
      );
    });
  }
});
