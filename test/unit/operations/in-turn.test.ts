import assert from "node:assert/strict";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { ApiError } from "../../../src/client/routes/api-error.ts";
import {
  inTurn,
  type QueueOptions,
  waitingText,
} from "../../../src/operations/releases/in-turn.ts";
import { isMessage, type OperationSession } from "../../../src/operations/session.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { table } from "../../support/tables.ts";
import { until } from "../../support/until.ts";

const release = { Number: 7, User: "ann", Transient: false };
table(
  "for whom a deploy waits",
  (queue: Parameters<typeof waitingText>[1]) => waitingText("shop", queue),
  {
    "is nobody at its turn": [{ Ahead: [] }, undefined],
    "is a deploy that still builds": [{ Ahead: ["ci"] }, "a deploy of stack shop by ci"],
    "is the release first": [
      { Ahead: ["ci", "ci"], Release: release },
      "release 7 of stack shop by ann, and 2 more deploys by ci",
    ],
  },
);

describe("a deploy in its turn", function () {
  this.timeout(30_000);
  let daemon: ControlDaemon;
  let log: string[];

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    log = [];
  });
  afterEach(() => daemon.stop());

  /** Starts a deploy whose work lasts until `end` is called. Resolves when it works or waits. */
  async function start(name: string, options: QueueOptions = {}) {
    const [interruption, ended] = [new AbortController(), Promise.withResolvers<void>()];
    const session: OperationSession = {
      client: new ApiClient(daemon.address),
      interrupted: interruption.signal,
      now: Date.now,
      emit: (event) => void (isMessage(event) && log.push(`${name}: ${event.text.slice(0, 11)}`)),
    };
    const done = inTurn(session, "shop", options, async ({ hasWaited }) => {
      log.push(`${name}: works`);
      await ended.promise;
      return hasWaited;
    });
    done.catch(() => {});
    await until(name, 10_000, () => log.some((line) => line.startsWith(name)));
    return { done, end: ended.resolve, interrupt: () => interruption.abort() };
  }

  const working = () => log.filter((line) => line.endsWith("works")).map((line) => line[0]);

  it("follows the earlier ones, without one that was interrupted", async () => {
    const [a, b, c, d] = [await start("a"), await start("b"), await start("c"), await start("d")];
    assert.deepEqual(working(), ["a"]);
    assert.ok(log.includes("b: Waiting for"));
    b.interrupt();
    await assert.rejects(b.done, /interrupted: nothing was deployed/);
    for (const deploy of [d, c, a]) deploy.end();
    assert.deepEqual(await Promise.all([a.done, c.done, d.done]), [false, true, true]);
    assert.deepEqual(working(), ["a", "c", "d"]);
  });

  it("goes ahead with --no-queue", async () => {
    const deploys = [await start("a"), await start("b", { queue: false })];
    assert.deepEqual(working(), ["a", "b"]);
    for (const { end } of deploys) end();
    await Promise.all(deploys.map(({ done }) => done));
  });

  it("works again after a release that has begun in between", async () => {
    const session = { client: new ApiClient(daemon.address), now: Date.now, emit() {} };
    const failures = [new ApiError(409, "busy", "stack-busy")];
    const work = async () => {
      const failure = failures.pop();
      if (failure) throw failure;
      return "deployed";
    };
    const interrupted = new AbortController().signal;
    assert.equal(await inTurn({ ...session, interrupted }, "shop", {}, work), "deployed");
  });
});
