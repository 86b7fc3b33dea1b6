import assert from "node:assert/strict";
import { optionLabels } from "../../../../../src/api/syntax/compose-labels.ts";
import { must } from "../../../../../src/base/assert.ts";
import type { ExecCommand } from "../../../../../src/gen/skep/ExecCommand.ts";
import type { Service } from "../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../src/gen/skep/Task.ts";
import type { TaskSpec } from "../../../../../src/gen/skep/TaskSpec.ts";
import {
  describeHookFailure,
  type HookFailure,
  missingHookText,
} from "../../../../../src/platform/exec/manager/hook.ts";
import { OneOffs } from "../../../../../src/platform/exec/manager/one-off/one-offs.ts";
import {
  planOneOff,
  waitsForVolumes,
} from "../../../../../src/platform/exec/manager/one-off/plan-task.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../support/fakes/builders.ts";
import { createBareStore } from "../../../../support/fakes/memory-proposer.ts";
import {
  aHolder,
  aHost,
  aTaskSpecMounting,
  aVolume,
  down,
  type State,
  stateWith,
  stateWithData,
} from "../../../../support/fakes/states.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";
import { having, partOf, refused, table } from "../../../../support/tables.ts";

const command = partOf<ExecCommand>({
  args: ["ls"],
  user: "",
  workingDir: "",
  oneOff: { serviceId: "web", specVersion: 1, slot: 0, entrypoint: [] },
});
const context = { nowMs: 0, newId: () => "new" };
const spec = aTaskSpecMounting("data");
const viewOf = (task: TaskSpec, given: State) =>
  stateWithData({
    service: [aService({ spec: aServiceSpec({ task }) })],
    volume: [aVolume({ users: [{ service: "web", isCurrent: true }] })],
    ...given,
  });
const homeless = { node: [aHolder(1, [{}], down), aHolder(2, [])] };
const limit = { [optionLabels.cpu_shares]: "512" };

table(
  "a one-off command",
  ([task, given]: [TaskSpec, State]) => planOneOff(viewOf(task, given), command, context),
  {
    "runs at the home of its volume": [
      [spec, {}],
      having({ task: { nodeId: "node1" }, warnings: [] }),
    ],
    "warns if the service runs with it": [
      [spec, { task: [aTask({ spec })] }],
      having({ warnings: [/shares volume data/] }),
    ],
    "does not warn if it only reads": [
      [aTaskSpecMounting("data", { readOnly: true }), { task: [aTask({ spec })] }],
      having({ warnings: [] }),
    ],
    "does not warn if the service runs with another": [
      [spec, { task: [aTask({ spec: aTaskSpecMounting("other") })] }],
      having({ warnings: [] }),
    ],
    "is refused while the home is down": [[spec, homeless], refused(/service web: .*host1/)],
    "runs anywhere with a tmpfs": [
      [aTaskSpecMounting("", { type: "TMPFS" }), { task: [aTask()] }],
      having({ task: { nodeId: "" } }),
    ],
    "keeps limits, but not the host's namespaces": [
      [
        aTaskSpec({
          container: { image: "db:1", labels: { ...limit, [optionLabels.ipc]: "host" } },
        }),
        {},
      ],
      having({
        task: { spec: { container: { labels: { ...limit, [optionLabels.ipc]: undefined } } } },
      }),
    ],
  },
);

table(
  "a one-off command waits",
  (given: State) => waitsForVolumes(viewOf(spec, given), command, context),
  { "for a home that is down": [homeless, true], "not for one that is up": [{}, false] },
);

describe("a one-off command fails at once", () => {
  const rows: Record<string, [TaskInput | undefined, RegExp]> = {
    "if its task is removed": [undefined, /it was removed$/],
    "with the error of its task": [
      { status: { state: "REJECTED", err: "no image", message: "preparing" } },
      /node host1: no image$/,
    ],
    "or else with its message": [
      { status: { state: "SHUTDOWN", message: "stopped" } },
      /node host1: stopped$/,
    ],
    "if it fits nowhere": [
      { nodeId: "", status: { state: "PENDING", err: "no room" } },
      /start: no room$/,
    ],
    "if its node is down": [{ nodeId: "node2" }, /node host2: the node is down$/],
  };
  for (const [name, [given, want]] of Object.entries(rows))
    it(name, async () => {
      const { store, seed, force, clock } = createBareStore();
      seed("node", aHost(1), aHost(2, {}, down));
      seed("service", aService());
      const runner = new OneOffs(
        { store, clock, random: seededRandom(1) },
        { run: async () => {}, interrupt: () => false },
      );
      let failure = "";
      runner
        .runForLeader(command, [], { write: async () => {} }, new AbortController().signal)
        .catch((error) => {
          failure = String(error);
        });
      await clock.run(25);
      const { id, meta } = must(store.view().tasksOfService("")[0], "the task");
      force((tx) =>
        given ? tx.update("task", aTask({ ...given, id, meta })) : tx.remove("task", id),
      );
      await clock.run(50);
      assert.match(failure, want);
    });
});

table(
  "the service of a hook",
  (service: Service[]) => missingHookText(stateWith({ service }), "web"),
  {
    "needs no remark while it exists": [[aService()], ""],
    "is missed when it is gone": [[], /no service any more/],
    "is missed during its removal": [[aService({ pendingDelete: true })], /no service any more/],
  },
);

table(
  "the failure of a hook",
  (failure: HookFailure) => describeHookFailure({ service: "web", timeoutMs: 5000 }, failure),
  {
    "quotes its output": [{ kind: "failed", exitCode: 2, output: "denied" }, /code 2: denied$/],
    "says that it was killed": [
      { kind: "timeout", hasStarted: true, output: "" },
      /within 5 s, and was killed$/,
    ],
    "says that it never started": [
      { kind: "timeout", hasStarted: false, output: "" },
      /not started within 5 s/,
    ],
  },
);
