import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { once } from "node:events";
import { appendFileSync, readFileSync, read as readFrom, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { descriptorOf } from "../../src/base/kernel/socket-options.ts";
import { silentLogger } from "../../src/base/log.ts";
import { LogCollection } from "../../src/platform/monitoring/worker/log-collector/log-collection.ts";
import { LineSplitter } from "../../src/runtime/logs/log-parser.ts";
import { tempFolder } from "../support/folders.ts";
import { until } from "../support/until.ts";

const waitMs = 30_000;
/** Batches, pauses and the patience with a slow collector are short. The deadlines are the real ones. */
const clock: Clock = {
  ...systemClock,
  monotonic: () => systemClock.monotonic() * 25,
  setTimer: (ms, fn) => systemClock.setTimer([250, 20_000].includes(ms) ? ms / 25 : ms, fn),
};

describe("a node's logs for the collector", () => {
  let folder: string;
  let server: Server;
  let collection: LogCollection;
  let received: string;
  /** While this is a list, the server reads nothing. */
  let stalled: Socket[] | undefined;

  const read = (socket: Socket) =>
    socket
      .on("data", (data) => {
        received += data;
      })
      .resume();
  const write = (id: string, text: string, count = 1) =>
    appendFileSync(
      join(folder, id),
      `2026-01-01T00:00:00.123456789+00:00 stdout F ${text}\n`.repeat(count),
    );
  const arrival = (text: string) => until(text, waitMs, () => received.includes(`] ${text}\n`));
  const start = async () => {
    collection = new LogCollection(join(folder, "state"), {
      sources: {
        present: () =>
          ["a", "b"].map((id) => ({
            id,
            stack: 'x"]\\\n',
            service: id,
            task: `${id}.1`,
            containerId: id,
          })),
        locate: ({ id }) => ({ path: join(folder, id), hasEnded: false }),
        isCollector: async () => false,
      },
      hostname: () => "my host",
      onFault: () => {},
      clock,
      log: silentLogger,
    });
    await collection.load();
    collection.resume(Promise.resolve());
  };
  const follow = (scheme = "tcp") =>
    collection.setCollector({
      address: `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`,
      ca: "",
    });

  beforeEach(async () => {
    [folder, received, stalled] = [tempFolder("collection"), "", undefined];
    server = createServer({ pauseOnConnect: true }, (socket) => {
      socket.on("error", () => {});
      if (stalled) stalled.push(socket);
      else read(socket);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    await start();
  });
  afterEach(async () => {
    await collection.stop();
    server.close();
  });

  it("arrive once, with escaped names, across a restart without a leader", async () => {
    write("a", "before");
    follow();
    write("a", "one");
    await arrival("one");
    await collection.stop();
    write("a", "two");
    await start();
    await arrival("two");
    const head = String.raw`<30>1 2026-01-01T00:00:00.123456Z my_host a a.1 stdout [skep@32473 stack="x\"\]\\ " service="a" task="a.1" node="my host"]`;
    assert.equal(received, `${head} one\n${head} two\n`);
  });

  it("wait on the disk for a collector that reads nothing, and a flood delays no other log", async () => {
    stalled = [];
    follow();
    write("a", "x".repeat(4000), 3000);
    write("a", "last");
    write("b", "quiet");
    await until("the fault", waitMs, () => /slowly/.test(collection.fault));
    // A sender that had read ahead would not see this.
    const path = join(folder, "a");
    writeFileSync(path, readFileSync(path, "utf8").replace("last", "LAST"), { flag: "r+" });
    for (const socket of stalled) read(socket);
    stalled = undefined;
    await arrival("LAST");
    await until("the fault's end", waitMs, () => collection.fault === "");
    assert.equal(received.split("\n").length, 3003);
    assert.ok(received.slice(0, 100_000).includes("quiet"));
  });

  it("are sent again if the collector dies before it has read them", async () => {
    stalled = [];
    follow();
    write("a", "unread");
    await until("the fault", waitMs, () => collection.fault !== "");
    const socket = await until("a connection", waitMs, () => stalled?.[0]);
    // Taking one byte shows that the line was sent, and leaves its rest unread.
    await until("its line", waitMs, () =>
      promisify(readFrom)(descriptorOf(socket), Buffer.alloc(1), 0, 1, null).then(
        ({ bytesRead }) => bytesRead === 1,
        () => false,
      ),
    );
    socket.destroy();
    stalled = undefined;
    await arrival("unread");
  });

  /** Like Promtail and Vector, the server then closes the connection at a message that it does not like. */
  const refuse = (isRefused: (message: Buffer) => boolean) =>
    server.removeAllListeners("connection").on("connection", (socket) => {
      const splitter = new LineSplitter();
      socket
        .on("error", () => {})
        .resume()
        .on("data", (data: Buffer) => {
          for (const message of splitter.push(data)) {
            if (isRefused(message)) return void socket.resetAndDestroy();
            received += `${message}\n`;
          }
        });
    });

  it("go on after lines that the collector refuses, which are divided, mended or skipped", async () => {
    refuse((message) => message.length > 8_192 || !isUtf8(message) || message.includes("poison"));
    follow();
    appendFileSync(
      join(folder, "a"),
      "2026-01-01T00:00:00.123456789+00:00 stdout F caf\xe9\n",
      "latin1",
    );
    for (const text of ["€".repeat(4_000), "poison", "last"]) write("a", text);
    await arrival("last");
    await until("the fault's end", waitMs, () => collection.fault === "");
    assert.match(received, /\] caf\ufffd\n.*\] €+\n.*\] €+\n.*refused it\n.*\] last\n$/s);
    received = "";
    for (const text of ["€".repeat(5_000), "later"]) write("a", text);
    await arrival("later");
    assert.deepEqual([received.match(/€/g)?.length, received.match(/\n/g)?.length], [5_000, 3]);
  });

  it("wait for a collector that wants lengths, and lose no line", async () => {
    refuse((message) => !/^\d/.test(message.toString()));
    follow();
    write("a", "one");
    await until("the advice", waitMs, () => collection.fault.includes("tcp+octets://"));
    follow("tcp+octets");
    await arrival("one");
    const [, length, message] = /^(\d+) (.*)$/s.exec(received) ?? [];
    assert.equal(Number(length), message?.length);
  });

  for (const damage of ["{", "null", '{"collector":{},"logs":[]}']) {
    it(`go on after the stored progress has become ${damage}`, async () => {
      await collection.stop();
      writeFileSync(join(folder, "state"), damage);
      await start();
      follow();
      write("a", "new");
      await arrival("new");
    });
  }
});
