import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { debugSession } from "../../../../../src/platform/exec/worker/debug-session.ts";
import { partOf } from "../../../../support/tables.ts";

const controlC = "\x03";
const failure = ["Fetching image tools", "not found; --image chooses another one", ""];
const cases = [
  {
    name: "ends at Ctrl-C in a terminal",
    tty: true,
    typed: controlC,
    want: [130, "Fetching image tools\r\n"],
  },
  {
    name: "goes on after other keys, and reports its failure",
    tty: true,
    typed: "ls",
    want: [125, failure.join("\r\n")],
  },
  {
    name: "takes Ctrl-C in a pipe as data",
    tty: false,
    typed: controlC,
    want: [125, failure.join("\n")],
  },
];

describe("the fetch of a debug image", () => {
  for (const { name, tty, typed, want } of cases)
    it(name, async () => {
      const session = debugSession(
        partOf({ tty }),
        partOf({ image: "tools" }),
        "exec1",
        partOf({
          images: { find: () => undefined },
          taskImages: { obtain: () => Promise.reject(new Error("not found")) },
        }),
      );
      session.stdin.write(typed);
      assert.deepEqual([await session.wait(), await text(session.stderr)], want);
    });
});
