import assert from "node:assert/strict";
import { concernsStack, stackHealth } from "../../../../src/console/pages/stack/stack-state.ts";
import { wireService, wireTask } from "../../../support/console/wire-objects.ts";

describe("a stack in the console", () => {
  for (const [tones, tone, text] of [
    [[], "idle", "no services"],
    [["good", "idle"], "good", "running"],
    [["good", "busy"], "busy", "1 of 2 healthy"],
    [["busy", "bad"], "bad", "0 of 2 healthy"],
  ] as const) {
    it(`is "${text}"`, () => {
      assert.deepEqual(stackHealth(tones.map((one) => ({ tone: one, text: "" }))), { tone, text });
    });
  }

  for (const [Stack, kind, ObjectID, want] of [
    ["shop", "volume", "data", true],
    ["blog", "service", "other", false],
    ["", "node", "up", true],
    ["", "node", "other", false],
    ["", "swarm", "", true],
  ] as const) {
    it(`${want ? "shows" : "leaves out"} a problem of the ${kind} ${ObjectID}`, () => {
      const concerns = concernsStack("shop", [wireService()], [wireTask(1, "running")]);
      assert.equal(concerns({ Stack, Object: kind, ObjectID }), want);
    });
  }
});
