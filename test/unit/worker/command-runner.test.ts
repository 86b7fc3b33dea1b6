import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { silentLogger as log } from "../../../src/base/log.ts";
import type { NodeReport, NodeReportInput } from "../../../src/gen/skep/NodeReport.ts";
import type { SessionMessage } from "../../../src/gen/skep/SessionMessage.ts";
import { NodeRpc } from "../../../src/manager/dispatcher/node-rpc.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import type { NodeCommandKind } from "../../../src/rpc/node-commands.ts";
import { checkReportSize } from "../../../src/rpc/node-commands.ts";
import { NodeCommandRunner } from "../../../src/worker/agent/command-runner.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

describe("NodeCommandRunner", () => {
  it("carries out an order once, and repeats its report after a failure and to a new leader", async () => {
    const clock = new FakeClock();
    const calls: unknown[] = [];
    const channels = {
      async unary(leader: string, _service: string, _method: string, request: unknown) {
        if ((request as NodeReport).isAtWork) return {} as never;
        if (calls.push([leader, request]) === 1) throw new Error("lost");
        return {} as never;
      },
    };
    let runs = 0;
    const host = async () => ({ rebootReason: `run ${++runs}` });
    const runner = new NodeCommandRunner({ host }, { channels, clock, log });
    for (const leader of ["a", "b"]) {
      runner.connected(leader);
      runner.handleMessage(decoded("SessionMessage", { orders: [{ host: { id: "o" } }] }));
      runner.handleMessage(decoded("SessionMessage", { orders: [{ host: { id: "o" } }] }));
      await setImmediate();
      clock.advance(5_000);
      await setImmediate();
    }
    assert.deepEqual(
      calls,
      ["a", "a", "b"].map((leader) => [leader, { orderId: "o", host: { rebootReason: "run 1" } }]),
    );
  });
});

describe("an order between the leader and a node", () => {
  const reports = {
    probes: { heldPorts: [{ program: "mark" }] },
    disk: { error: "mark" },
    host: { rebootReason: "mark" },
    adoption: { error: "mark" },
    routeTop: { uptimeSeconds: 4711 },
    witness: { answeringNodeIds: ["mark"] },
  } satisfies Required<Pick<NodeReportInput, NodeCommandKind>>;

  for (const kind of Object.keys(reports) as NodeCommandKind[])
    it(`of kind ${kind} is answered`, async () => {
      const clock = new FakeClock();
      const nodes = new NodeRpc(clock, () => {});
      const channels = {
        async unary(_leader: string, _service: string, method: string, request: unknown) {
          assert.equal(method, "Report");
          nodes.report("a", decoded("NodeReport", request as object));
          return {} as never;
        },
      };
      const asked = nodes.request({ kind, id: "o", timeoutMs: 1_000 }, [["a", { id: "o" }]]);
      const orders = nodes.commandsFor("a");
      const message = decoded<SessionMessage>("SessionMessage", { orders });
      new NodeCommandRunner(
        { [kind]: async () => reports[kind] },
        { channels, clock, log },
      ).handleMessage(message);
      assert.match(JSON.stringify((await asked).get("a")), /"mark"|4711/);
    });

  it("has a limit for each kind of report", () => {
    const error = "x".repeat(100_000);
    checkReportSize(decoded("NodeReport", { adoption: { error } }));
    assert.throws(() => checkReportSize(decoded("NodeReport", { disk: { error } })), /larger than/);
  });
});

function decoded<Message>(type: string, input: object): Message {
  const codec = messageCodec<object, Message>(type);
  return codec.decode(codec.encode(input));
}
