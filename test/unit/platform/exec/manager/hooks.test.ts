import assert from "node:assert/strict";
import type { ExecCommand } from "../../../../../src/gen/skep/ExecCommand.ts";
import type { ExecOutput } from "../../../../../src/gen/skep/ExecOutput.ts";
import { type HookOutcome, hookName } from "../../../../../src/platform/exec/manager/hook.ts";
import { hookRunner } from "../../../../../src/platform/exec/manager/one-off/hooks.ts";
import { OneOffs } from "../../../../../src/platform/exec/manager/one-off/one-offs.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
} from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";

const silent = { execId: "", pid: 0, error: "", stdout: Buffer.of(), stderr: Buffer.of() };

/** The node sends `outputs`, and then nothing. Without them, the task never starts. */
async function run(outputs: Partial<ExecOutput>[] | undefined, service = "dns") {
  const memory = createMemoryStore();
  const { store, clock } = memory;
  memory.seed("cluster", aCluster());
  memory.seed("node", aNode());
  memory.seed("service", aService({ spec: aServiceSpec({ annotations: { name: "dns" } }) }));
  const commands: ExecCommand[] = [];
  const oneOffs = new OneOffs(
    { store, clock, random: seededRandom(1) },
    {
      interrupt: () => false,
      async run(command, caller, signal) {
        commands.push(command);
        for (const output of outputs ?? []) await caller.write({ ...silent, ...output });
        if (outputs?.some((output) => "exitCode" in output || "error" in output)) return;
        await new Promise((done) => signal.addEventListener("abort", done));
      },
    },
  );
  const call = { service, variables: { A: "{{ x" }, timeoutMs: 500, constraints: ["node.id!=n"] };
  const outcome = hookRunner(memory, oneOffs)(call, new AbortController().signal);
  await clock.run(100);
  await store.update((tx) => {
    for (const task of outputs ? tx.tasksOfService("") : []) {
      tx.update("task", {
        ...task,
        nodeId: "node1",
        status: aTask({ status: { state: "RUNNING" } }).status,
      });
    }
  });
  await clock.run(1_000);
  return { outcome: await outcome, commands, view: store.view() };
}

describe("a hook", () => {
  const rows: { given: Partial<ExecOutput>[] | undefined; want: HookOutcome }[] = [
    { given: [{ pid: 1 }, { exitCode: 0 }], want: { kind: "done" } },
    {
      given: [
        { stdout: Buffer.alloc(9999, " ") },
        { stderr: Buffer.from("\x1b[31mbad\ntoken\0") },
        { exitCode: 3 },
      ],
      want: { kind: "failed", exitCode: 3, output: "bad token" },
    },
    { given: [{ error: "no such file" }], want: { kind: "broken", reason: "no such file" } },
    {
      given: [{ stdout: Buffer.from("hm") }],
      want: { kind: "timeout", hasStarted: true, output: "hm" },
    },
    { given: undefined, want: { kind: "timeout", hasStarted: false, output: "" } },
  ];
  for (const { given, want } of rows) {
    it(`ends as ${JSON.stringify(want)}, and leaves no task`, async () => {
      const { outcome, view } = await run(given);
      assert.deepEqual(outcome, want);
      assert.deepEqual(
        view.tasksOfService("").map((task) => task.desiredState),
        ["REMOVE"],
      );
    });
  }

  it("gets its variables and constraints", async () => {
    const { commands, view } = await run([{ exitCode: 0 }]);
    assert.deepEqual(commands[0]?.env, ["A={{ x"]);
    assert.deepEqual(view.tasksOfService("")[0]?.spec?.placement?.constraints, ["node.id!=n"]);
  });

  it("must be a service", async () => {
    const { outcome, view } = await run([], "gone");
    assert.deepEqual(outcome, { kind: "missing" });
    assert.throws(() => hookName(view, "--hook", "gone"), /--hook: there is no service "gone"/);
  });
});
