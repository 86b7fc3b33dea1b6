import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";

const module = new URL("../../../src/base/async/timeout-signal.js", import.meta.url);

describe("a timeout among other signals", () => {
  it("fires after a garbage collection", () => {
    const script = `
      const { timeoutSignal } = await import("${module}");
      setTimeout(gc, 1);
      const signal = AbortSignal.any([new AbortController().signal, timeoutSignal(100)]);
      setTimeout(() => process.stdout.write(String(signal.aborted)), 200);`;
    const args = ["--expose-gc", "--input-type=module", "-e", script];
    assert.equal(execFileSync(process.execPath, args, { encoding: "utf8" }), "true");
  });
});
