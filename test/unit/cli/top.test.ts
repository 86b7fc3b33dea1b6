import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { initialState, nextState, type TopState } from "../../../src/cli/top/keys.ts";
import { screenLines } from "../../../src/cli/top/screen.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aNode, aService, aTask } from "../../support/fakes/builders.ts";
import { aUsage, unknownRates } from "../../support/fakes/usage.ts";

const first = initialState({
  view: "services",
  sort: "cpu",
  isReversed: false,
  service: "",
  node: "",
  name: "",
});

describe("skep top on a pipe", () => {
  let daemon: ControlDaemon;

  before(async () => {
    daemon = await ControlDaemon.start();
    daemon.memory.seed("node", aNode({ description: { hostname: "busy" } }));
    daemon.memory.seed("service", aService());
    for (const slot of [1, 2, 10]) {
      daemon.memory.seed(
        "task",
        aTask({ id: `t${slot}`, slot, nodeId: "node1", status: { state: "RUNNING" } }),
      );
    }
    daemon.metrics.report("node1", [
      { taskId: "t2", usage: aUsage() },
      { taskId: "t10", usage: aUsage({ cpus: 2, ...unknownRates }) },
    ]);
  });
  after(() => daemon.stop());

  for (const [given, want] of Object.entries({
    services: /^NAME .*\nweb +running +2\/3 +250\.0% +2MiB +1kB +2kB +3\.0 +0$/,
    "tasks --format {{.Name}}:{{.Sent}}": /^web.10:-\nweb.2:2kB\nweb.1:-$/,
    "tasks --sort name --format {{.ID}}": /^t1\nt2\nt10$/,
    "tasks -f name=.2 --format {{.Node}}": /^busy$/,
    "nodes -f node=host1 --format {{.CPUPerc}}": /^0\.0%$/,
    "tasks -f service=api": /daemon: service api not found$/,
    "-f node=a -f node=b": /the only filter by node/,
    "my-container": /docker top shows the processes/,
  })) {
    it(`answers top ${given}`, async () => {
      assert.match((await daemon.skep("top", ...given.split(" "))).output, want);
    });
  }
});

describe("the keys of skep top", () => {
  const cases: Record<string, Partial<TopState>> = {
    "tab > r": { view: "nodes", sort: "memory", isReversed: true },
    "< <": { sort: "p99" },
    "/ q t x backspace return": { view: "services", name: "qt", isTyping: false },
    "down return": { view: "tasks", service: "b" },
    "n end return escape": { view: "nodes", node: "", markedId: "c" },
    "return n": { view: "nodes", service: "" },
  };
  for (const [keys, want] of Object.entries(cases)) {
    it(`follow ${keys}`, () => {
      const state = keys.split(" ").reduce((before, key) => {
        const next = nextState(before, key, { ids: ["a", "b", "c"], pageRows: 2 });
        return next === "quit" ? assert.fail("it quits") : next;
      }, first);
      assert.deepEqual(state, { ...state, ...want });
    });
  }
});

describe("the screen of skep top", () => {
  const Services = Array.from({ length: 30 }, (_, index) => ({
    ID: `${index}`,
    Name: `a-long-name-with-an-escape-\x1b[2J-${index}`,
    Usage: null,
    Restarts: 0,
    RunningTasks: 1,
    MeasuredTasks: 0,
  }));
  const content = {
    metrics: { Services, Nodes: [], Tasks: [], OmittedTasks: 0, Volumes: [] },
    problem: "There is no leader.",
  };

  it("fits any size", () => {
    for (const size of [1, 7, 40, 200].map((length) => ({ columns: length, rows: length }))) {
      const lines = screenLines(content, first, size);
      assert.equal(lines.length, size.rows);
      assert.ok(lines.every((line) => stripVTControlCharacters(line).length <= size.columns));
      assert.ok(!lines.join().includes("\x1b[2J"));
    }
  });

  it("keeps the problem, the sorted column and the marked row when it is small", () => {
    const lines = screenLines(
      content,
      { ...first, sort: "sent", markedId: "29" },
      { columns: 30, rows: 10 },
    );
    assert.match(lines.join("\n"), /is no.*leader.*NAME +TX\/S v.*\[7ma-long\S+-29/s);
  });
});
