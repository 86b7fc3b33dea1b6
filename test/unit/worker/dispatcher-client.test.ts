import assert from "node:assert/strict";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type {
  AssignmentsMessage,
  AssignmentsMessageInput,
} from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { NodeDescription } from "../../../src/gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../../../src/gen/skep/SessionMessage.ts";
import type { TaskStatusUpdateInput } from "../../../src/gen/skep/TaskStatusUpdate.ts";
import type { ChannelPool, StreamOptions, UploadCall } from "../../../src/rpc/channel-pool.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { DispatcherClient } from "../../../src/worker/agent/dispatcher-client.ts";
import type { SessionListener } from "../../../src/worker/agent/run-session.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";
import { seededRandom } from "../../support/seeded-random.ts";

const assignmentsCodec = messageCodec<AssignmentsMessageInput, AssignmentsMessage>(
  "AssignmentsMessage",
);
const sessionCodec = messageCodec<Partial<SessionMessage>, SessionMessage>("SessionMessage");
const descriptions = messageCodec<Partial<NodeDescription>, NodeDescription>("NodeDescription");

/** Managers by address: one leads, the others name it, those that are down do not answer. */
class FakeManagers implements Pick<ChannelPool, "unary" | "serverStream" | "upload"> {
  leader = "";
  down = new Set<string>();
  /** Says where the leader is; else just that it is not it. */
  hints = true;
  readonly calls: string[] = [];
  heartbeatFails = false;
  lateDescriptions = 0;
  /** Has more to do than it can, and answers no heartbeat in time. */
  heartbeatsAreLate = false;
  /** Says that it has taken a call before it sends anything. */
  accepts = false;
  #streams = new Map<string, { push(message: unknown): void; fail(error: Error): void }>();

  async unary<Request, Response>(
    address: string,
    _service: string,
    method: string,
    request: Request,
  ): Promise<Response> {
    const isTold = method === "AckAssignments" || Object(request).leaving === true;
    const detail = isTold ? ` ${JSON.stringify(request)}` : "";
    this.calls.push(`${address} ${method}${detail}`);
    if (method === "Heartbeat" && this.heartbeatFails) {
      throw new ClusterError("NOT_FOUND", "no such session");
    }
    const isLate = method === "UpdateNodeDescription" && this.lateDescriptions-- > 0;
    if (isLate || (method === "Heartbeat" && this.heartbeatsAreLate)) {
      throw new ClusterError("DEADLINE_EXCEEDED", "no answer in time");
    }
    return { period: { seconds: 5, nanos: 0 } } as Response;
  }

  exchange(address: string, _service: string, method: string): never {
    const ask = async () => void this.calls.push(`${address} ${method}`);
    return { ask } as never;
  }

  /** Takes one heartbeat and ends the stream, which makes the agent ask for the period again. */
  upload<Request, Response>(): UploadCall<Request, Response> {
    let end = () => {};
    const response = new Promise<Response>((resolve) => {
      end = () => resolve({} as Response);
    });
    return { write: async () => end(), response, end, cancel() {} };
  }

  async *serverStream<Request, Response>(
    address: string,
    _service: string,
    method: string,
    _request: Request,
    options: StreamOptions = {},
  ): AsyncGenerator<Response> {
    this.calls.push(`${address} ${method}`);
    if (this.accepts) options.onAccepted?.();
    if (this.down.has(address)) throw new ClusterError("UNAVAILABLE", `${address} is away`);
    if (address !== this.leader) {
      const details = this.hints ? { leaderAddress: this.leader } : {};
      throw new ClusterError("NOT_LEADER", "not the leader", { details });
    }
    const queue: unknown[] = [];
    let wake: () => void = () => {};
    let failure: Error | undefined;
    this.#streams.set(method, {
      push: (message) => {
        queue.push(message);
        wake();
      },
      fail: (error) => {
        failure = error;
        wake();
      },
    });
    options.signal?.addEventListener("abort", () => wake(), { once: true });
    for (;;) {
      while (queue.length > 0) yield queue.shift() as Response;
      options.signal?.throwIfAborted();
      if (failure !== undefined) throw failure;
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  }

  async openSession(): Promise<void> {
    this.#push("Session", sessionCodec.decode(sessionCodec.encode({ sessionId: "session1" })));
    await settle();
  }

  async assign(
    type: AssignmentsMessage["type"],
    appliesTo: string,
    resultsIn: string,
    part: Pick<AssignmentsMessageInput, "changes" | "more" | "needsNoAck"> = {},
  ): Promise<void> {
    const message = { type, appliesTo, resultsIn, ...part };
    this.#push("Assignments", assignmentsCodec.decode(assignmentsCodec.encode(message)));
    await settle();
  }

  async breakSession(error: Error): Promise<void> {
    this.#streams.get("Session")?.fail(error);
    await settle();
  }

  #push(method: string, message: unknown): void {
    const stream = this.#streams.get(method);
    assert.ok(stream, `the agent has no ${method} stream`);
    stream.push(message);
  }
}

class Listener implements SessionListener {
  readonly events: string[] = [];
  applied: Promise<void> = Promise.resolve();
  last: AssignmentsMessage | undefined;
  send: (updates: TaskStatusUpdateInput[]) => Promise<void> = async () => {};

  connected(address: string, send: Listener["send"]): void {
    this.events.push(`connected ${address}`);
    this.send = send;
  }

  disconnected(): void {
    this.events.push("disconnected");
  }

  refused({ reason }: { reason: string }): void {
    this.events.push(`refused: ${reason}`);
  }

  message(): void {
    this.events.push("message");
  }

  assignments(message: AssignmentsMessage): Promise<void> {
    this.last = message;
    this.events.push(`assignments ${message.resultsIn}`);
    return this.applied;
  }
}

describe("DispatcherClient", () => {
  let managers: FakeManagers;
  let listener: Listener;
  let hostname = "h";
  let clock: FakeClock;
  let client: DispatcherClient;

  beforeEach(() => {
    managers = new FakeManagers();
    listener = new Listener();
    clock = new FakeClock();
    client = new DispatcherClient({
      channels: managers,
      managers: () => ["m1", "m2", "m3"],
      describe: () => descriptions.decode(descriptions.encode({ hostname })),
      listener,
      clock,
      random: seededRandom(1),
      log: silentLogger,
    });
  });

  afterEach(async () => {
    const stopped = client.stop();
    await clock.run(0);
    await stopped;
  });

  async function start(leader: string): Promise<void> {
    managers.leader = leader;
    client.start();
    await settle();
  }

  it("follows a redirect to the leader immediately", async () => {
    await start("m3");
    await managers.openSession();
    assert.deepEqual(managers.calls.slice(0, 2), ["m2 Session", "m3 Session"]);
    assert.deepEqual(listener.events, ["message", "connected m3"]);
    assert.equal(clock.monotonic(), 0);
  });

  it("leaves its session for a new leader, but not for the same one", async () => {
    await start("m2");
    await managers.openSession();
    managers.calls.length = 0;
    client.followLeader("m2");
    await clock.run(1);
    assert.equal(managers.calls.length, 0);
    managers.leader = "m1";
    client.followLeader("m1");
    await clock.run(1);
    assert.deepEqual(managers.calls, ["m1 Session"]);
  });

  it("ends its pause when it hears of a new leader", async () => {
    managers.hints = false;
    await start("nobody");
    await clock.run(5_000);
    managers.calls.length = 0;
    for (const leader of ["m1", "m2"]) {
      client.followLeader(leader);
      await settle();
    }
    assert.deepEqual(managers.calls, ["m1 Session", "m2 Session"]);
  });

  it("asks only the other managers for a while after it has lost its session", async () => {
    await start("m2");
    await managers.openSession();
    managers.down = new Set(["m1", "m2", "m3"]);
    managers.calls.length = 0;
    await managers.breakSession(new ClusterError("UNAVAILABLE", "gone"));
    await clock.run(2_900);
    assert.deepEqual(new Set(managers.calls), new Set(["m1 Session", "m3 Session"]));
    await clock.run(5_000);
    assert.ok(managers.calls.includes("m2 Session"));
  });

  it("waits when two managers redirect to each other", async () => {
    await start("m3");
    managers.leader = "nobody";
    managers.hints = true;
    await managers.breakSession(new ClusterError("UNAVAILABLE", "gone"));
    managers.calls.length = 0;
    await clock.run(1_000);
    assert.ok(managers.calls.length < 30, `${managers.calls.length} calls in a second`);
  });

  it("tries all managers in turn when none knows the leader", async () => {
    managers.hints = false;
    managers.down = new Set(["m2", "m3"]);
    await start("m1");
    await clock.run(3_000);
    await managers.openSession();
    assert.deepEqual(listener.events.at(-1), "connected m1");
  });

  it("gives up on a manager that accepts the connection but does not answer", async () => {
    await start("m2");
    managers.leader = "m3";
    await clock.run(5_500);
    assert.equal(managers.calls.at(-1), "m3 Session");
  });

  it("waits longer for a manager that has accepted the call", async () => {
    managers.accepts = true;
    await start("m2");
    await clock.run(55_000);
    assert.deepEqual(managers.calls, ["m2 Session"]);
    await managers.openSession();
    assert.equal(listener.events.at(-1), "connected m2");
  });

  it("keeps the session when a heartbeat times out, and sends the heartbeat again", async () => {
    await start("m2");
    await managers.openSession();
    managers.heartbeatsAreLate = true;
    const beats = (): number => managers.calls.filter((call) => call === "m2 Heartbeat").length;
    await clock.run(10_000);
    const before = beats();
    await clock.run(1_000);
    assert.ok(beats() - before >= 3, "it does not wait long, as the manager counts the time");
    managers.heartbeatsAreLate = false;
    await clock.run(6_000);
    assert.ok(!listener.events.includes("disconnected"));
  });

  it("does the same for a description", async () => {
    await start("m2");
    await managers.openSession();
    [hostname, managers.lateDescriptions] = ["renamed", 1];
    await clock.run(21_000);
    assert.equal(managers.calls.filter((call) => call.endsWith("Description")).length, 2);
    assert.ok(!listener.events.includes("disconnected"));
  });

  it("reports that the node was refused, but not other errors", async () => {
    await start("m2");
    await managers.openSession();
    await managers.breakSession(new ClusterError("PERMISSION_DENIED", "not for workers"));
    await clock.run(2_000);
    await managers.openSession();
    const details = { refused: "node" };
    await managers.breakSession(new ClusterError("PERMISSION_DENIED", "removed", { details }));
    const refusals = listener.events.filter((event) => event.startsWith("refused"));
    assert.deepEqual(refusals, ["refused: removed"]);
    await clock.run(2_000);
    await managers.openSession();
    assert.equal(listener.events.at(-1), "connected m2", "it goes on asking");
  });

  it("sends a heartbeat in each period", async () => {
    await start("m2");
    await managers.openSession();
    await clock.run(10_000);
    assert.equal(managers.calls.filter((call) => call === "m2 Heartbeat").length, 3);
  });

  it("looks for the leader again when a heartbeat is refused", async () => {
    await start("m2");
    await managers.openSession();
    managers.heartbeatFails = true;
    managers.leader = "m3";
    await clock.run(6_000);
    assert.ok(listener.events.includes("disconnected"));
    assert.equal(managers.calls.at(-1), "m3 Session");
  });

  it("acknowledges assignments only after they have been applied", async () => {
    await start("m2");
    await managers.openSession();
    let show: () => void = () => {};
    listener.applied = new Promise((resolve) => {
      show = resolve;
    });
    await managers.assign("COMPLETE_SET", "", "v1");
    const acks = (): string[] => managers.calls.filter((call) => call.includes("AckAssignments"));
    assert.deepEqual(acks(), []);
    show();
    await settle();
    assert.deepEqual(acks(), ['m2 AckAssignments {"sessionId":"session1","resultsIn":"v1"}']);
  });

  it("leaves out an acknowledgement that the leader does not need", async () => {
    await start("m2");
    await managers.openSession();
    await managers.assign("COMPLETE_SET", "", "1", { needsNoAck: true });
    assert.deepEqual(listener.events.slice(2), ["assignments 1"]);
    assert.ok(!managers.calls.some((call) => call.includes("AckAssignments")));
  });

  it("applies a message that comes in parts as a whole, and acknowledges it once", async () => {
    await start("m2");
    await managers.openSession();
    const task = (id: string) => ({ changes: [{ assignment: { task: { id } } }] });
    await managers.assign("COMPLETE_SET", "", "1.0", { ...task("t1"), more: true });
    await managers.assign("INCREMENTAL", "1.0", "1.1", { ...task("t2"), more: true });
    assert.deepEqual(listener.events.slice(2), []);
    await managers.assign("INCREMENTAL", "1.1", "1", task("t3"));
    assert.deepEqual(listener.events.slice(2), ["assignments 1"]);
    assert.equal(listener.last?.type, "COMPLETE_SET");
    const told = listener.last.changes.map(({ assignment }) => assignment?.task?.id);
    assert.deepEqual(told, ["t1", "t2", "t3"]);
    const acks = managers.calls.filter((call) => call.includes("AckAssignments"));
    assert.deepEqual(acks, ['m2 AckAssignments {"sessionId":"session1","resultsIn":"1"}']);
  });

  it("starts a new session when a message was missed", async () => {
    await start("m2");
    await managers.openSession();
    await managers.assign("COMPLETE_SET", "", "v1");
    await managers.assign("INCREMENTAL", "v1", "v2");
    await managers.assign("INCREMENTAL", "v3", "v4");
    assert.deepEqual(listener.events.slice(2), [
      "assignments v1",
      "assignments v2",
      "disconnected",
    ]);
  });

  it("reports the end of a session, and sends nothing more in it", async () => {
    await start("m2");
    await managers.openSession();
    await listener.send([{ taskId: "t1" }]);
    assert.equal(managers.calls.at(-1), "m2 StreamTaskStatus");
    await managers.breakSession(new ClusterError("UNAVAILABLE", "gone"));
    assert.equal(listener.events.at(-1), "disconnected");
    const before = managers.calls.filter((call) => call.endsWith("Heartbeat")).length;
    managers.down = new Set(["m1", "m2", "m3"]);
    await clock.run(20_000);
    assert.equal(managers.calls.filter((call) => call.endsWith("Heartbeat")).length, before);
  });

  it("tells the leader that the node leaves, and ignores errors", async () => {
    await start("m2");
    await managers.openSession();
    await client.stop();
    await client.leave();
    assert.equal(managers.calls.at(-1), 'm2 Heartbeat {"sessionId":"session1","leaving":true}');
    managers.heartbeatFails = true;
    await client.leave();
  });

  it("does not tell anybody that the node leaves if there was no session", async () => {
    managers.down = new Set(["m1", "m2", "m3"]);
    await start("m2");
    await client.stop();
    await client.leave();
    assert.deepEqual(
      managers.calls.filter((call) => call.includes("Heartbeat")),
      [],
    );
  });
});
