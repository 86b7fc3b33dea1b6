import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { Multiplexer } from "../../../../../src/base/channels/multiplexer.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import type { ExecCommand } from "../../../../../src/gen/skep/ExecCommand.ts";
import type { ExecInput, ExecInputInput } from "../../../../../src/gen/skep/ExecInput.ts";
import type { ExecOutput, ExecOutputInput } from "../../../../../src/gen/skep/ExecOutput.ts";
import { Handoff } from "../../../../../src/manager/logs/handoff.ts";
import { execInTask } from "../../../../../src/platform/exec/manager/exec-client.ts";
import { ExecRelay } from "../../../../../src/platform/exec/manager/exec-relay.ts";
import { WaitingCallers } from "../../../../../src/platform/exec/manager/waiting-callers.ts";
import { lostExitCode } from "../../../../../src/platform/exec/model/task-exec.ts";
import {
  ExecRunner,
  type ExecRunnerDeps,
} from "../../../../../src/platform/exec/worker/exec-runner.ts";
import { pipedSession } from "../../../../../src/platform/exec/worker/piped-session.ts";
import { messageCodec } from "../../../../../src/rpc/load-proto.ts";
import { aTask } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";
import { partOf } from "../../../../support/tables.ts";

/** Gives a message its defaults, as the wire does. */
function sent<Input, Message>(type: string, message: Input): Message {
  const codec = messageCodec<Input & object, Message>(type);
  return codec.decode(codec.encode(message as Input & object));
}

type Path = "same process" | "connection" | "no connection" | "leader that drops the key";

/** A caller's manager, a leader, and a node whose command copies its input to its output. */
async function startCommand(path: Path, stdin: Readable) {
  const memory = { ...createMemoryStore(), random: seededRandom(1) };
  const task = aTask({ status: { state: "RUNNING" } });
  memory.seed("task", task);
  const callers = new WaitingCallers(memory);
  const relay = new ExecRelay(memory, (nodeId) => runner.message(partOf(relay.offersFor(nodeId))));
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    if (path === "no connection") socket.destroy();
    else callers.serve(socket);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const relayed = { bytes: 0 };
  const channels = {
    dial: () => connect(port, "127.0.0.1"),
    async *serverStream(...call: [string, string, string, object, { signal: AbortSignal }]) {
      const [, , method, request, { signal }] = call;
      const messages = new Handoff<ExecInput | ExecOutput>();
      const write = (message: object) =>
        messages.push(sent(method === "Run" ? "ExecOutput" : "ExecInput", message));
      const key = path === "leader that drops the key" ? { callerKey: "", callerAddress: "" } : {};
      const command = () => sent<object, ExecCommand>("ExecCommand", { ...request, ...key });
      const served =
        method === "Run"
          ? relay.run(command(), { write }, signal)
          : relay.take("node1", Reflect.get(request, "execId"), { write }, signal);
      const close = (error?: unknown) => messages.close(error);
      served.then(close, close);
      yield* messages;
    },
    upload(_leader: string, _service: string, method: string) {
      const messages = new Handoff<ExecInput & ExecOutput>();
      const write = (message: ExecInputInput & ExecOutputInput) => {
        relayed.bytes += (message.stdin ?? message.stdout)?.length ?? 0;
        return messages.push(sent(method === "SendInput" ? "ExecInput" : "ExecOutput", message));
      };
      const response =
        method === "SendInput" ? relay.input(messages) : relay.output("node1", messages);
      response.catch(() => {});
      return { write, end: () => messages.close(), response };
    },
  };
  /** Whether the command has seen the end of its input. */
  const ended = Promise.withResolvers<"whole" | "killed">();
  const exec = async () =>
    pipedSession(({ input, output, signal }) =>
      pipeline(input, output, { end: false, signal }).then(
        () => ended.resolve("whole"),
        () => ended.resolve("killed"),
      ),
    );
  const takeCaller = (key: string) => (path === "same process" ? callers.take(key) : undefined);
  const deps = { ...memory, channels, takeCaller, runtime: { exec }, log: silentLogger };
  const runner = new ExecRunner(partOf<ExecRunnerDeps>(deps as never));
  const client = { channels: channels as never, callers, ownAddress: "manager" };
  const command = await execInTask({ taskId: task.id, stdin }, "leader", client).finally(() =>
    server.close(),
  );
  return { command, relay, relayed, sockets, ended: ended.promise };
}

describe("a command in a task", () => {
  const chunks = Array.from({ length: 100 }, (_, at) => Buffer.alloc(50_000, `${at} `));
  const relayedBytes: Record<Path, number> = {
    "same process": 0,
    connection: 0,
    "no connection": 10_000_000,
    "leader that drops the key": 10_000_000,
  };
  for (const [path, want] of Object.entries(relayedBytes))
    it(`passes ${want} bytes through the leader: ${path}`, async () => {
      const { command, relayed } = await startCommand(path as Path, Readable.from(chunks));
      assert.ok((await text(command.stdout)) === chunks.join(""));
      assert.equal(await command.wait(), 0);
      assert.equal(relayed.bytes, want);
    });

  type Started = Awaited<ReturnType<typeof startCommand>>;
  const leave = ({ command }: Started) => command.close();
  const elect = ({ relay }: Started) => relay.stop();
  const faults: [string, Path, (started: Started) => void][] = [
    ["its caller leaves", "same process", leave],
    ["its caller leaves", "connection", leave],
    ["the leader changes", "same process", elect],
    ["the leader changes", "connection", elect],
    ["its connection breaks", "connection", ({ sockets }) => sockets[0]?.destroy()],
  ];
  for (const [cause, path, fault] of faults)
    it(`is killed without an end of its input when ${cause}: ${path}`, async () => {
      const stdin = new PassThrough();
      stdin.write(Buffer.concat(chunks.slice(0, 10)));
      const started = await startCommand(path, stdin);
      await once(started.command.stdout, "readable");
      fault(started);
      assert.equal(await started.command.wait(), lostExitCode);
      assert.equal(await started.ended, "killed");
    });

  it("is not given to a connection with another key", async () => {
    const callers = new WaitingCallers({ ...createMemoryStore(), random: seededRandom(1) });
    const key = callers.offer({ stdin: undefined, write: async () => {} });
    const socket = new PassThrough();
    callers.serve(socket);
    new Multiplexer(socket, { onIdle() {} }).note("other");
    await once(socket, "close");
    assert.ok(callers.take(key));
  });
});
