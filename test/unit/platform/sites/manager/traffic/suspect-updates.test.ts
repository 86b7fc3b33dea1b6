import { canaryLabel } from "../../../../../../src/api/syntax/canary-share.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { UpdateTrafficInput } from "../../../../../../src/gen/skep/UpdateTraffic.ts";
import { evaluateSite } from "../../../../../../src/platform/sites/manager/traffic/evaluate-site.ts";
import { evaluateUpdate } from "../../../../../../src/platform/sites/manager/traffic/evaluate-update.ts";
import type { Streak } from "../../../../../../src/platform/sites/manager/traffic/streak.ts";
import { suspectVersion } from "../../../../../../src/platform/sites/manager/traffic/suspect-version.ts";
import type { TaskTraffic } from "../../../../../../src/platform/sites/manager/traffic/task-traffic.ts";
import { aService, aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService, aRoutedService } from "../../../../../support/fakes/states.ts";
import { partOf, table } from "../../../../../support/tables.ts";

const silence: TaskTraffic = {
  secondsOf: () => [],
  waitsOf: () => [],
  probesOf: () => [],
  visitorsOf: () => ({ failed: [], served: new Map() }),
  streakOf: () => undefined,
  nowSecond: () => 100,
  listenedMs: () => 100_000,
};

table(
  "a version that fails all requests",
  (traffic: UpdateTrafficInput) => {
    const service = aRoutedService("web", "a.test:80", {
      updateStatus: { state: "UPDATING", traffic },
    });
    const known = must(service.updateStatus?.traffic, "the traffic");
    const counted = { secondsOf: () => [{ at: 99, requests: 9, errors: 9 }] };
    return suspectVersion(
      service,
      partOf({ fresh: [aTask()], old: [], allOld: [], counted, known }),
      silence,
      0,
    ).suspicions.length;
  },
  {
    "is suspected": [{}, 1],
    "is excused if the site was down before": [{ probes: { wasDown: true } }, 0],
    "is suspected once it has brought the site back": [
      { probes: { wasDown: true, wellOnNew: ["a.test"] } },
      1,
    ],
    "is suspected if the old one served its visitors": [
      { probes: { wasDown: true }, oldRequests: 9, wasBusy: true },
      1,
    ],
    "is excused once it has passed": [{ passed: true }, 0],
    "is excused by an outage": [{ sawOutage: true }, 0],
  },
);

table(
  "the doubt about a site",
  (given: Partial<Streak>) => {
    const streakOf = () => partOf<Streak>({ weight: 9, firstAt: 0, lastAt: 99, ...given });
    return evaluateSite(aService(), [aTask()], { ...silence, streakOf }, 1.8e12).isSuspect;
  },
  {
    "arises from lasting errors": [{}, true],
    "does not arise from good answers": [{ weight: 0 }, false],
    "does not arise from brief errors": [{ firstAt: 90 }, false],
    "ends a minute after the last error": [{ lastAt: 40 }, false],
  },
);

table(
  "the wait for a canary",
  ({ old, hasFailed = false }: { old?: TaskInput; hasFailed?: boolean }) => {
    const labels = { "skep.routes": "a.test:80", [canaryLabel]: "10%" };
    const service = aNamedService(
      "web",
      { annotations: { labels } },
      { specVersion: { index: 2 } },
    );
    const tasks = [aTask(old)];
    return evaluateUpdate(
      service,
      [partOf({ tasks, dirty: tasks, clean: [], outdated: true })],
      { hasFailed, isOfRelease: false },
      silence,
      0,
    ).traffic.canaryEnded;
  },
  {
    "lasts while an old task runs": [{}, false],
    "ends if no old task runs": [{ old: { status: { state: "PENDING" } } }, true],
    "ends if a new task has failed": [{ hasFailed: true }, true],
  },
);
