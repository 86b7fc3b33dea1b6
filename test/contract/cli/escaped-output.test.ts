import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";

describe("the program skep", () => {
  it("escapes the texts of users, and keeps the colours of a --format", async () => {
    const daemon = await ControlDaemon.start();
    const skep = async (...args: string[]) =>
      (await promisify(execFile)(binaries.skep, ["-H", daemon.address, ...args])).stdout;
    try {
      const text = "a\u001b[2J\u009b";
      await daemon.served.cluster.createConfig({
        spec: { annotations: { name: "c", labels: { [text]: text } }, data: Buffer.from(text) },
      });
      const [pretty, json, coloured] = await Promise.all(
        ["--pretty", "--format=json", "--format=\u001b[1m{{.Spec.Labels}}"].map((flag) =>
          skep("config", "inspect", flag, "c"),
        ),
      );
      assert.match(`${pretty}${json}`, /^[ -~\n]+$/);
      assert.equal(coloured, "\u001b[1mmap[a\\x1b[2J\\u009b:a\\x1b[2J\\u009b]\n");
    } finally {
      await daemon.stop();
    }
  });
});
