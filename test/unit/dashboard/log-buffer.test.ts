import assert from "node:assert/strict";
import { LogBuffer, linesMax } from "../../../src/dashboard/logs/log-buffer.ts";
import { frame } from "../../../src/rest/streams.ts";

function line(nanos: number, text: string): Buffer {
  const time = `2026-01-01T00:00:00.${String(nanos).padStart(9, "0")}Z`;
  return Buffer.from(`${time} com.docker.swarm.node.id=n,com.docker.swarm.task.id=t1 ${text}\r\n`);
}

describe("the console's log buffer", () => {
  for (const tty of [false, true]) {
    const encode = (data: Buffer) => (tty ? data : frame("stdout", data));

    it(`sorts ${tty ? "raw" : "framed"} lines that arrive byte by byte, and drops their colours`, () => {
      const buffer = new LogBuffer(tty);
      const bytes = Buffer.concat([line(2, "  grün"), line(1, "\x1b[31mred\x1b[0m")].map(encode));
      for (const byte of bytes) buffer.push(Uint8Array.of(byte));
      assert.deepEqual(
        buffer.lines().map(({ taskId, text }) => `${taskId}:${text}`),
        ["t1:red", "t1:  grün"],
      );
    });

    it(`limits the number and the length of ${tty ? "raw" : "framed"} lines`, () => {
      const buffer = new LogBuffer(tty);
      for (let n = 0; n < linesMax; n += 1) buffer.push(encode(line(n, String(n))));
      buffer.push(encode(line(linesMax, "x".repeat(20_000))));
      const lines = buffer.lines();
      assert.deepEqual([lines.length, lines[0]?.text], [linesMax, "1"]);
      assert.match(lines.at(-1)?.text ?? "", /^x{3000,4096}…$/);
    });
  }

  const bar = Array.from({ length: 101 }, (_, percent) => `\r${"#".repeat(60)} ${percent}%`);
  for (const { name, given, want } of [
    { name: "drops the reset of tput", given: ["\x1b[38:5:1ma\x1b(B\x1b[m\tb"], want: /^a\tb$/ },
    {
      name: "drops titles and the targets of links",
      given: ["\x1b]0;title\x07see \x1b]8;;file:///a\x1b\\this\x1b]8;;\x1b\\"],
      want: /^see this$/,
    },
    { name: "joins the frames of a line", given: ["Starting… ", "done"], want: /^Starting… done$/ },
    { name: "shows the last state of a progress bar", given: bar, want: /^#{60} 100%$/ },
    { name: "cuts a line of several frames once", given: ["x".repeat(8192), "y"], want: /^x+…$/ },
  ]) {
    it(name, () => {
      const buffer = new LogBuffer(false);
      for (const part of given) buffer.push(frame("stdout", line(1, part).subarray(0, -2)));
      buffer.push(frame("stderr", line(2, "other")));
      for (const text of ["", "next"]) buffer.push(frame("stdout", line(3, text)));
      const [other, text = "", ...rest] = buffer.lines().map((each) => each.text);
      assert.match(text, want);
      assert.deepEqual([other, ...rest], ["other", "next"]);
    });
  }

  it("joins the parts of a raw line", () => {
    const buffer = new LogBuffer(true);
    buffer.push(line(1, `step 1${line(2, "0%")}`.trimEnd()));
    assert.equal(buffer.lines()[0]?.text, "step 10%");
  });

  it("tells standard error from an error of the daemon", () => {
    const buffer = new LogBuffer(false);
    buffer.push(frame("stderr", line(1, "oops")));
    buffer.push(frame("system-error", Buffer.from("the leader changed\n")));
    assert.deepEqual(
      buffer.lines().map(({ isStderr }) => isStderr),
      [true],
    );
    assert.equal(buffer.error, "the leader changed");
  });
});
