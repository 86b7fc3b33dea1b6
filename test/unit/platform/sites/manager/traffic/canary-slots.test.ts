import type { UpdateTrafficInput } from "../../../../../../src/gen/skep/UpdateTraffic.ts";
import type { Slot } from "../../../../../../src/manager/orchestrator/slots.ts";
import { evaluateUpdate } from "../../../../../../src/platform/sites/manager/traffic/evaluate-update.ts";
import type { TaskTraffic } from "../../../../../../src/platform/sites/manager/traffic/task-traffic.ts";
import type { Second } from "../../../../../../src/platform/sites/manager/traffic/verdict.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";

const labels = { "skep.routes": "a.test:80", "skep.update-canary": "10%" };
const old = aTask({ id: "old", specVersion: { index: 0 } });
const second = (at: number, errors: number) => ({ at, requests: 100, errors });
const ended = task("SHUTDOWN", 1, "", { status: { runningAt: ago(9) } });

interface Given {
  slot?: Partial<Slot>;
  traffic?: UpdateTrafficInput;
  oldSeconds?: Second[];
}

table(
  "an update with a canary",
  ({ slot, traffic = {}, oldSeconds = [] }: Given) => {
    const answers: TaskTraffic = {
      secondsOf: (id) => (id === old.id ? oldSeconds : []),
      waitsOf: () => [],
      probesOf: () => [],
      visitorsOf: () => ({ failed: [], served: new Map() }),
      streakOf: () => undefined,
      nowSecond: () => 2,
      listenedMs: () => 60_000,
    };
    const service = aNamedService(
      "web",
      { annotations: { labels } },
      { updateStatus: { state: "UPDATING", traffic } },
    );
    return evaluateUpdate(
      service,
      [partOf<Slot>({ tasks: [old], dirty: [old], clean: [], outdated: true, ...slot })],
      { hasFailed: false, isOfRelease: false },
      answers,
      nowMs,
    );
  },
  {
    "begins with one slot": [
      {},
      having({ slotsMax: 1, actions: [], traffic: { canaryEnded: false, sawOutage: false } }),
    ],
    "takes no second slot after the canary has run": [
      { slot: { tasks: [old, ended] } },
      having({ slotsMax: 0 }),
    ],
    "does not count a task that never ran": [
      { slot: { tasks: [old, task("SHUTDOWN", 1)] } },
      having({ slotsMax: 1 }),
    ],
    "does not count one that has failed an earlier attempt": [
      { slot: { tasks: [old, aTask({ ...ended, trafficFailure: {} })] } },
      having({ slotsMax: 1 }),
    ],
    "ends the trial when the last old task stops": [
      { slot: { dirty: [{ ...old, desiredState: "SHUTDOWN" }] } },
      having({ traffic: { canaryEnded: true } }),
    ],
    "notes that the old tasks begin to fail": [
      { oldSeconds: [second(1, 0), second(2, 100)] },
      having({ traffic: { sawOutage: true } }),
    ],
    "remembers that": [{ traffic: { sawOutage: true } }, having({ traffic: { sawOutage: true } })],
  },
);
