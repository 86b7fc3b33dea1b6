import { canaryLabel } from "../../../../../../src/api/syntax/canary-share.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { UpdateStatusInput } from "../../../../../../src/gen/skep/UpdateStatus.ts";
import type { UpdateTrafficInput } from "../../../../../../src/gen/skep/UpdateTraffic.ts";
import type { Slot } from "../../../../../../src/manager/orchestrator/slots.ts";
import { trafficGate } from "../../../../../../src/platform/sites/manager/traffic/traffic-gate.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { answered, answersOf, type Heard, probed } from "./answers.ts";

interface Given {
  fresh?: Heard;
  old?: Heard;
  /** The seconds for which each new task has run. */
  ages?: number[];
  task?: TaskInput;
  slot?: Partial<Slot>;
  known?: UpdateTrafficInput;
  state?: UpdateStatusInput["state"];
  spec?: ServiceSpecInput;
  hasFailed?: boolean;
  release?: { ignoresTraffic: boolean };
}

function evaluate(given: Given, labels = {}) {
  const { fresh, old, ages = [1], known = null, state = "UPDATING", hasFailed = false } = given;
  const specVersion = { index: 2 };
  const service = aNamedService(
    "web",
    {
      annotations: { labels: { "skep.routes": "a.test:80", ...labels } },
      update: { monitor: { seconds: 5 } },
      ...given.spec,
    },
    { specVersion, updateStatus: { state, traffic: known } },
  );
  const clean = ages.map((age) =>
    aTask({
      id: "fresh",
      specVersion,
      status: { state: "RUNNING", runningAt: { seconds: 1000 - age } },
      ...given.task,
    }),
  );
  const dirty = [aTask({ id: "old" })];
  const slot = partOf<Slot>({
    tasks: [...dirty, ...clean],
    dirty,
    clean,
    outdated: true,
    ...given.slot,
  });
  return trafficGate(answersOf({ fresh, old }), () => given.release).evaluate?.(
    service,
    [slot],
    hasFailed,
    1e6,
  );
}

const goesOn = having({ actions: [], slotsMax: Infinity, reason: undefined });
const waits = (detail: RegExp) =>
  having({ actions: [], slotsMax: 0, reason: { kind: "traffic", detail } });
const fails = (reason: RegExp) => having({ actions: [{ taskId: "fresh", reason }] });
const [firstLook, suspect] = [waits(/first answers/), waits(/fail requests or let them wait/)];
const wasBusy = { wasBusy: true };
const broken = { known: {}, old: probed(200), fresh: probed(500), ages: [30] };
const visited = (requests: number, errors = 0) => ({
  ...broken,
  fresh: { ...probed(500), ...answered(requests, errors) },
});
const stray = {
  ...probed(200),
  failed: [{ at: 1000, client: "c", request: "GET /old.js", errors: 2 }],
};
const errors = {
  seconds: Array.from({ length: 20 }, (_, n) => ({ at: 981 + n, requests: 20, errors: 10 })),
};
const afterOld = {
  old: answered(1000, 0, 900),
  fresh: errors,
  ages: [40],
  slot: { outdated: false },
};

table("the update of a site", (given: Given) => evaluate(given), {
  "goes on without visitors": [{}, goesOn],
  "waits for the first answers if the site is busy": [{ known: {}, old: answered(10) }, firstLook],
  "waits for them if it was busy": [{ known: wasBusy }, firstLook],
  "waits for them if old tasks answer the GET": [{ known: {}, old: probed(200) }, firstLook],
  "does not wait for visitors of ten seconds ago": [{ old: answered(10, 0, 990) }, goesOn],
  "goes on after ten answers": [{ known: wasBusy, fresh: answered(10) }, goesOn],
  "goes on once the version has passed": [{ known: { ...wasBusy, passed: true } }, goesOn],
  "begins while no new task runs": [{ ...broken, fresh: stray, ages: [] }, goesOn],
  "does not wait if it would continue after a failure": [
    { known: wasBusy, spec: { update: { failureAction: "CONTINUE_UPDATE" } } },
    goesOn,
  ],
  "fails after 30 seconds of failed GETs": [
    broken,
    fails(/^500 to .*--update-failure-action continue/),
  ],
  "names the override of a deploy": [
    { ...broken, release: { ignoresTraffic: false } },
    fails(/--ignore-traffic/),
  ],
  "gives the latest task its 30 seconds": [{ ...broken, ages: [40, 29] }, suspect],
  "fails no task that is still starting": [
    { ...broken, task: { status: { state: "STARTING" } } },
    goesOn,
  ],
  "trusts ten good answers more than the GET": [visited(10), goesOn],
  "does not trust nine": [visited(9), fails(/^500 to/)],
  "does not trust ten with an error": [visited(10, 1), fails(/^500 to/)],
  "drops an unproven suspicion 30 seconds after the first start": [
    { fresh: answered(1, 1), ages: [30, 1] },
    goesOn,
  ],
  "waits for further clients after a stray": [{ fresh: stray, ages: [14] }, suspect],
  "waits for them at most 15 seconds": [{ fresh: stray, ages: [15] }, goesOn],
  "fails by errors after the last old task has gone": [afterOld, fails(/^5xx for 50%/)],
  "excuses them while an idle old task runs": [{ ...afterOld, slot: {} }, goesOn],
  "excuses them once the version has passed": [{ ...afterOld, known: { passed: true } }, goesOn],
  "excuses them after an outage": [{ ...afterOld, known: { sawOutage: true } }, goesOn],
  "does not fail a task twice": [
    { ...broken, task: { trafficFailure: { reason: "5xx" } } },
    goesOn,
  ],
  "judges an unchanged task of an earlier version as new": [
    { ...broken, task: { specVersion: { index: 1 } } },
    fails(/^500 to/),
  ],
  "goes on if its release ignores traffic": [
    { ...broken, release: { ignoresTraffic: true } },
    goesOn,
  ],
  "is not judged as a rollback": [{ state: "ROLLBACK_STARTED" }, undefined],
  "is not judged without a route": [{ spec: { annotations: {} } }, undefined],
});

table("a new version", (given: Given) => evaluate(given)?.traffic?.passed, {
  "passes with 100 good answers": [{ fresh: answered(100) }, true],
  "does not pass with 99": [{ fresh: answered(99) }, false],
  "has passed for good": [{ known: { passed: true } }, true],
  "does not pass with more errors than the old one": [
    { old: answered(1000), fresh: answered(100, 30) },
    false,
  ],
  "does not pass just after a stray": [{ fresh: { ...stray, ...answered(200) } }, false],
  "does not pass as it fails": [visited(100, 10), false],
});

const holds = (slotsMax: number) => having({ slotsMax, reason: { kind: "canary" } });
const ends = having({ slotsMax: 0, reason: undefined, traffic: { canaryEnded: true } });
const good = { fresh: answered(100), ages: [5] };
const failedBefore = { ...broken, task: { trafficFailure: { reason: "5xx" } } };

table("a canary", (given: Given) => evaluate(given, { [canaryLabel]: "10%" }), {
  "begins in one slot": [{ ages: [] }, holds(1)],
  "holds the others while it starts": [{ task: { status: { state: "STARTING" } } }, holds(0)],
  "ends after 100 good answers and the monitor period": [good, ends],
  "needs the answers": [{ ...good, fresh: answered(99) }, holds(0)],
  "needs the period": [{ ...good, ages: [4] }, holds(0)],
  "ends if its release ignores traffic": [{ release: { ignoresTraffic: true } }, ends],
  "is judged again when its update begins anew": [failedBefore, fails(/^500 to/)],
  "does not fail twice in one update": [
    { ...failedBefore, hasFailed: true },
    having({ actions: [] }),
  ],
});
