import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { reachCaller } from "../../../../../src/platform/exec/worker/reach-caller.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";

describe("a manager that does not answer a node", () => {
  it("delays only one command in five minutes", async () => {
    const [clock, silent] = [new FakeClock(), new Set<string>()];
    const dialed: string[] = [];
    const dial = (address: string) => {
      dialed.push(address);
      return new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
    };
    const deps = { clock, channels: { dial }, takeCaller: () => undefined };
    const reach = async (callerAddress: string) => {
      const { signal } = new AbortController();
      const reached = reachCaller({ callerKey: "key", callerAddress }, deps, silent, signal);
      await clock.advance(2_000);
      assert.equal(await reached, undefined);
    };
    for (const address of ["a", "a", "b", "a"]) await reach(address);
    assert.deepEqual(dialed, ["a", "b"]);
    await clock.advance(5 * 60_000);
    await reach("a");
    assert.deepEqual(dialed, ["a", "b", "a"]);
  });
});
