import assert from "node:assert/strict";
import { ClusterError } from "../../../src/base/errors.ts";
import type { StreamedHeartbeatInput } from "../../../src/gen/skep/StreamedHeartbeat.ts";
import { fitsPeriod, nextBeatMs } from "../../../src/manager/dispatcher/heartbeats.ts";
import { anonymousBytesMax } from "../../../src/rpc/limits.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { type HeartbeatDeps, sendHeartbeats } from "../../../src/worker/agent/send-heartbeats.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";
import { aUsage } from "../../support/fakes/usage.ts";
import { seededRandom } from "../../support/seeded-random.ts";

describe("heartbeats in a stream", () => {
  it("follow a new period, and end when the leader refuses one", async () => {
    const clock = new FakeClock();
    const sent: string[] = [];
    let seconds = 5;
    let endStream: (error?: Error) => void = () => {};
    const channels: HeartbeatDeps["channels"] = {
      async unary<_, Response>() {
        sent.push("call");
        return { period: { seconds, nanos: 0 } } as Response;
      },
      upload: <_, Response>() => ({
        write: async () => void sent.push("message"),
        response: new Promise<Response>((resolve, reject) => {
          endStream = (error) => (error ? reject(error) : resolve({} as Response));
        }),
        end() {},
        cancel() {},
      }),
    };
    const session = { address: "m1", sessionId: "s", signal: new AbortController().signal };
    const sending = sendHeartbeats(session, { channels, clock });
    await settle();
    await clock.run(15_000);
    assert.deepEqual(sent.splice(0), ["call", "message", "message", "message"]);
    seconds = 1;
    endStream();
    await settle();
    await clock.run(2_000);
    assert.deepEqual(sent, ["call", "message", "message"]);
    endStream(new ClusterError("NOT_FOUND", "no such session"));
    await assert.rejects(sending, /no such session/);
    assert.equal(clock.pending, 0);
  });

  for (const { name, tasks, want } of [
    { name: "are not more frequent on a node without tasks", tasks: 0, want: [0] },
    { name: "carry measurements every 5 s despite a longer period", tasks: 2, want: [2, 2] },
    { name: "are split to fit the leader's limit", tasks: 1_001, want: [1_000, 1, 1_000, 1] },
  ]) {
    it(name, async () => {
      const clock = new FakeClock();
      const sent: StreamedHeartbeatInput[] = [];
      const channels: HeartbeatDeps["channels"] = {
        unary: async <_, Response>() => ({ period: { seconds: 10, nanos: 0 } }) as Response,
        upload: () => ({
          write: async (message) => void sent.push(message as StreamedHeartbeatInput),
          response: new Promise(() => {}),
          end() {},
          cancel() {},
        }),
      };
      const id = "x".repeat(25);
      const measure = async () =>
        Array.from({ length: tasks }, () => ({ taskId: id, usage: aUsage() }));
      const session = { address: "m1", sessionId: id, signal: new AbortController().signal };
      void sendHeartbeats(session, { channels, clock, meter: { measure } });
      await settle();
      await clock.run(10_000);
      assert.deepEqual(
        sent.map(({ usages = [] }) => usages.length),
        want,
      );
      assert.ok(messageCodec("StreamedHeartbeat").encode(sent[0] ?? {}).length < anonymousBytesMax);
    });
  }

  it("keep any period that the leader has chosen, until the setting changes", () => {
    const random = seededRandom(1);
    for (let time = 0; time < 100; time += 1) {
      const usedMs = nextBeatMs(5_000, random);
      const fits = [2_000, 5_000, 10_000].map((ms) => fitsPeriod(usedMs, nextBeatMs(ms, random)));
      assert.deepEqual(fits, [false, true, false]);
    }
  });
});
