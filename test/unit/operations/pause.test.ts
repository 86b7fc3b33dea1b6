import assert from "node:assert/strict";
import { pause } from "../../../src/operations/pause.ts";

describe("the pause of a command", () => {
  const hourMs = 3_600_000;

  it("ends after its time, and lets the command go on", async () => {
    assert.equal(await pause(new AbortController().signal, 0), true);
  });

  it("ends at an interruption", async () => {
    const interruption = new AbortController();
    const paused = pause(interruption.signal, hourMs);
    interruption.abort();
    assert.equal(await paused, false);
  });

  it("does not begin after an interruption", async () => {
    assert.equal(await pause(AbortSignal.abort(), hourMs), false);
  });
});
