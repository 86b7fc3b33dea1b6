import assert from "node:assert/strict";
import { Readable } from "node:stream";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { elapsedInWords } from "../../../src/base/elapsed.ts";
import { formatBytes } from "../../../src/base/size.ts";
import { inTimeOrder } from "../../../src/cli/output/logs.ts";
import { TaskLabels } from "../../../src/cli/output/task-labels.ts";
import { taskNotes, taskRows } from "../../../src/cli/output/tasks.ts";
import { sourceLabel } from "../../../src/cli/service/logs.ts";
import { filterQuery } from "../../../src/cli/session.ts";
import { checkFormat, formatList } from "../../../src/cli/text/list.ts";
import { type Frame, frames } from "../../../src/client/connection/frames.ts";
import { formatTable } from "../../../src/client/text/table.ts";
import { parseTime, shortId } from "../../../src/client/text/units.ts";

const nowMs = Date.parse("2026-01-01T00:10:00Z");

function aTask(more: Partial<TaskJson> = {}): TaskJson {
  return {
    ID: "task1abcdefghijklmnopqrs",
    Version: { Index: 1 },
    CreatedAt: "2026-01-01T00:00:00Z",
    UpdatedAt: "2026-01-01T00:00:00Z",
    Labels: {},
    Spec: { ForceUpdate: 0, ContainerSpec: { Image: "img:1@sha256:abc" } },
    ServiceID: "svc1",
    Slot: 1,
    NodeID: "node1",
    Status: { Timestamp: "2026-01-01T00:09:00Z", State: "running", PortStatus: {} },
    DesiredState: "running",
    Volumes: null,
    ...more,
  };
}

const names = {
  services: new Map([
    ["svc1", { name: "web", slotted: true }],
    ["agent1", { name: "agent", slotted: false }],
    ["job1", { name: "job", slotted: true }],
  ]),
  nodes: new Map([["node1", "host-a"]]),
};

describe("tables and units", () => {
  it("aligns columns with three blanks between them", () => {
    assert.equal(
      formatTable(
        ["ID", "NAME", "X"],
        [
          ["longer", "a", "1"],
          ["b", "", ""],
        ],
      ),
      "ID       NAME   X\nlonger   a      1\nb",
    );
  });

  const columns = [
    ["ID", "ID"],
    ["NAME", "Name"],
  ] as const;
  const lists: { format: string; want: string }[] = [
    { format: "table", want: "ID   NAME\n1    a\n2    b" },
    { format: "json", want: '{"ID":"1","Name":"a"}\n{"ID":"2","Name":"b"}' },
    { format: "{{.Name}}\\t{{ .ID }}", want: "a\t1\nb\t2" },
    { format: "{{json .}}", want: '{"ID":"1","Name":"a"}\n{"ID":"2","Name":"b"}' },
  ];
  for (const { format, want } of lists) {
    it(`formats a list as ${format}`, () => {
      assert.equal(
        formatList(
          columns,
          [
            ["1", "a"],
            ["2", "b"],
          ],
          format,
        ),
        want,
      );
    });
  }
  it("checks the format of an empty list", () => {
    for (const format of ["table", "json", "{{.Name}}", "table {{upper .Name}}\\t{{.ID}}"]) {
      assert.doesNotThrow(() => checkFormat(format), format);
    }
    for (const format of ["yaml", "table Name", "{{.Name", "{{nosuch .Name}}"]) {
      assert.throws(() => checkFormat(format), /--format/, format);
    }
  });

  it("shows a single label, with the end of its key as the title", () => {
    const labelled = [...columns, ["LABELS", "Labels", "hidden"]] as const;
    const rows = [
      ["1", "a", "com.x.the-tier=front,tier=back"],
      ["2", "b", ""],
    ];
    assert.equal(
      formatList(labelled, rows, 'table {{.Name}}\\t{{.Label "com.x.the-tier"}}'),
      "NAME   the tier\na      front\nb",
    );
    assert.equal(formatList(labelled, rows, '{{.Label "tier"}}'), "back\n");
  });

  it("lists the valid fields when one is unknown", () => {
    assert.equal(
      formatList(
        columns,
        [
          ["1", "a"],
          ["22", "b"],
        ],
        "table {{.Name}}\\t{{upper .ID}}",
      ),
      "NAME   ID\na      1\nb      22",
    );
    assert.throws(() => formatList(columns, [["1", "a"]], "{{.Color}}"), /\.ID \.Name/);
    assert.throws(() => formatList(columns, [], "yaml"), /--format/);
  });

  const elapsed: [number, string][] = [
    [0, "Less than a second"],
    [1000, "1 second"],
    [59_000, "59 seconds"],
    [60_000, "About a minute"],
    [180_000, "3 minutes"],
    [3_600_000, "About an hour"],
    [7_200_000, "2 hours"],
    [86_400_000 * 3, "3 days"],
    [86_400_000 * 21, "3 weeks"],
    [86_400_000 * 90, "3 months"],
    [86_400_000 * 365 * 3, "3 years"],
  ];
  for (const [ms, want] of elapsed) {
    it(`formats ${ms} ms as ${want}`, () => {
      assert.equal(elapsedInWords(ms), want);
    });
  }

  it("formats sizes, times and IDs like docker", () => {
    assert.deepEqual([0, 999, 1_500_000, 1_234_567_890].map(formatBytes), [
      "0B",
      "999B",
      "1.5MB",
      "1.23GB",
    ]);
    assert.equal(parseTime("0001-01-01T00:00:00Z"), 0);
    assert.equal(parseTime(undefined), 0);
    assert.equal(shortId("sha256:0123456789abcdef"), "0123456789ab");
  });
});

describe("task lists", () => {
  it("lists the newest task of a slot first, and marks older ones", () => {
    const tasks = [
      aTask({ ID: "old1", CreatedAt: "2026-01-01T00:00:00Z", DesiredState: "shutdown" }),
      aTask({ ID: "ten", Slot: 10 }),
      aTask({ ID: "new1", CreatedAt: "2026-01-01T00:05:00Z" }),
      aTask({ ID: "two", Slot: 2 }),
    ];
    const rows = taskRows(tasks, names, nowMs, { trunc: true });
    assert.deepEqual(
      rows.map(([id, name]) => [id, name]),
      [
        ["new1", "web.1"],
        ["old1", " \\_ web.1"],
        ["two", "web.2"],
        ["ten", "web.10"],
      ],
    );
    assert.deepEqual(rows[0]?.slice(2), [
      "img:1",
      "host-a",
      "Running",
      "Running about a minute ago",
      "",
      "",
    ]);
  });

  it("numbers the slots of jobs from 0, which the API omits", () => {
    const { Slot: _, ...first } = aTask({ ServiceID: "job1" });
    const rows = taskRows([first, aTask({ ID: "b", ServiceID: "job1" })], names, nowMs, {
      trunc: true,
    });
    assert.deepEqual(
      rows.map(([, name]) => name),
      ["job.0", "job.1"],
    );
  });

  it("tells the error of a replaced task from that of the current one", () => {
    const Err = "a very long error that does not fit into its column, whose end has the cause";
    const Status = { State: "failed", Err, PortStatus: {} } as const;
    const replaced = aTask({ DesiredState: "shutdown", Status });
    const notes = (...tasks: TaskJson[]) => taskNotes(tasks, names.services).join();
    assert.match(notes(replaced, aTask({})), /^web\.1 \(an earlier task\): a very long/);
    assert.match(notes(replaced, aTask({ Slot: 2 })), /^web\.1: a very long/);
  });

  it("names tasks of global services after their node, and shortens errors", () => {
    const Err = "a very long error that does not fit into its column, whose end has the cause";
    const { Slot: _, ...global } = aTask({
      ServiceID: "agent1",
      Status: { State: "failed", Err, PortStatus: { Ports: [{ TargetPort: 80 }] } },
    });
    const [row] = taskRows([global], names, nowMs, { trunc: true });
    assert.equal(row?.[1], "agent.node1");
    assert.equal(row?.[6], '"a very long error that does not fit into its column, whose …"');
    assert.deepEqual(taskNotes([global, global], names.services), [`agent.node1: ${Err}`]);
    const [own] = taskRows([global], names, nowMs, { trunc: true, format: "{{.Error}}" });
    assert.equal(own?.[6], `"${Err}"`);
    assert.equal(row?.[7], "80/tcp");
    const [whole] = taskRows([global], names, nowMs, { trunc: false });
    assert.equal(whole?.[6], `"${Err}"`);
    assert.equal(whole?.[0], "task1abcdefghijklmnopqrs");
  });
});

describe("logs", () => {
  function frame(stream: number, text: string): Buffer {
    const head = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
    head.writeUInt32BE(Buffer.byteLength(text), 4);
    return Buffer.concat([head, Buffer.from(text)]);
  }

  async function read(chunks: Buffer[], raw = false): Promise<[string, string][]> {
    const found: Frame[] = [];
    for await (const one of frames(Readable.from(chunks), raw)) found.push(one);
    return found.map(({ stream, data }) => [stream, data.toString()]);
  }

  it("splits frames, regardless of the size of chunks", async () => {
    const bytes = Buffer.concat([frame(1, "out\n"), frame(2, "err\n"), frame(1, "")]);
    const want = [
      ["stdout", "out\n"],
      ["stderr", "err\n"],
      ["stdout", ""],
    ];
    for (let at = 0; at <= bytes.length; at += 1) {
      assert.deepEqual(await read([bytes.subarray(0, at), bytes.subarray(at)]), want);
    }
  });

  it("passes raw bytes on", async () => {
    assert.deepEqual(await read([Buffer.from("a"), Buffer.from("b")], true), [
      ["stdout", "a"],
      ["stdout", "b"],
    ]);
  });

  describe("in order of time", () => {
    const line = (time: string, text = "x") => ({
      stream: "stdout" as const,
      text: `${time} ${text}`,
    });
    const orderOf = async (lines: AsyncIterable<ReturnType<typeof line>[]>, bytesMax = 1000) => {
      const seen: string[] = [];
      try {
        for await (const batch of inTimeOrder(lines, bytesMax))
          seen.push(...batch.map(({ text }) => text));
      } catch (error) {
        seen.push(String(error));
      }
      return seen;
    };
    async function* given(...lines: ReturnType<typeof line>[]) {
      yield* lines.map((one) => [one]);
    }
    async function* broken() {
      yield [line("2"), line("1")];
      throw new Error("gone");
    }

    it("sorts the lines of several tasks, and keeps the order of equal times", async () => {
      const lines = given(line("2", "a"), line("3"), line("2", "b"), line("1"));
      assert.deepEqual(await orderOf(lines), ["1 x", "2 a", "2 b", "3 x"]);
    });
    it("sorts at most the given number of bytes together", async () => {
      const lines = given(line("2"), line("1"), line("0"));
      assert.deepEqual(await orderOf(lines, 5), ["1 x", "2 x", "0 x"]);
    });
    it("returns the lines before an error", async () => {
      assert.deepEqual(await orderOf(broken()), ["1 x", "2 x", "Error: gone"]);
    });
  });

  it("fails with the error that the daemon sends in the stream", async () => {
    const text = "Error grabbing logs: node n2 is not available\n";
    const header = Buffer.from([3, 0, 0, 0, 0, 0, 0, text.length]);
    await assert.rejects(read([header, Buffer.from(text)]), /in stream: .*node n2 is not/);
  });

  const details =
    "com.docker.swarm.node.id=node1,com.docker.swarm.service.id=svc1,com.docker.swarm.task.id=t1";
  const prefix = async (map: ReadonlyMap<string, string>): Promise<string> =>
    map.get("com.docker.swarm.task.id") ?? "?";
  const plain = { timestamps: false, details: false };
  const timed = { timestamps: true, details: false };
  const labelled = (line: string, options: typeof plain) =>
    new TaskLabels(options, prefix).add(line);

  it("shows the attributes of the logging driver only on request", async () => {
    const line = `${details},color=red hi\n`;
    assert.equal(await labelled(line, plain), "t1    | hi\n");
    assert.equal(await labelled(line, { ...plain, details: true }), "t1    | color=red hi\n");
  });

  it("shows the source of a line after its timestamp", async () => {
    assert.equal(await labelled(`${details} hello you\n`, plain), "t1    | hello you\n");
    assert.equal(await labelled(`T ${details} hi\n`, timed), "T t1    | hi\n");
    assert.equal(await labelled("plain text\n", plain), "plain text\n");
  });

  it("labels lines with the task and the node", () => {
    const map = new Map([
      ["com.docker.swarm.task.id", "task1abcdefghijklmnopqrs"],
      ["com.docker.swarm.node.id", "node1"],
    ]);
    const label = (options: object): string =>
      sourceLabel(map, new Map([[aTask().ID, aTask()]]), names, {
        resolve: true,
        taskIds: true,
        trunc: true,
        ...options,
      });
    assert.equal(label({}), "web.1.task1abcdefg@host-a");
    assert.equal(label({ taskIds: false }), "web.1@host-a");
    assert.equal(label({ trunc: false }), "web.1.task1abcdefghijklmnopqrs@host-a");
  });
});

describe("filters", () => {
  it("passes on a key that every object has, so that the daemon can refuse it", () => {
    assert.equal(filterQuery(["constructor=x"]), '{"constructor":{"x":true}}');
  });

  it("groups values by key", () => {
    assert.equal(filterQuery([]), undefined);
    assert.deepEqual(JSON.parse(filterQuery(["label=a=b", "label=c", "name=x"]) ?? ""), {
      label: { "a=b": true, c: true },
      name: { x: true },
    });
  });
});
