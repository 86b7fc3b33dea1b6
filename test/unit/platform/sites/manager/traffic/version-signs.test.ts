import { must } from "../../../../../../src/base/assert.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { UpdateTrafficInput } from "../../../../../../src/gen/skep/UpdateTraffic.ts";
import { suspectVersion } from "../../../../../../src/platform/sites/manager/traffic/suspect-version.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { aRoutedService } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { answered, answersOf, type Heard, probed } from "./answers.ts";

interface Given {
  fresh?: Heard;
  old?: Heard;
  oldTask?: TaskInput;
  traffic?: UpdateTrafficInput;
  listenedMs?: number;
}

function findings({ fresh, old, oldTask, traffic = {}, listenedMs }: Given) {
  const service = aRoutedService("web", "a.test:80", {
    updateStatus: { state: "UPDATING", traffic },
  });
  const known = must(service.updateStatus?.traffic, "the traffic");
  const counted = answersOf({ fresh, old }, listenedMs);
  const allOld = [aTask({ id: "old", ...oldTask })];
  return suspectVersion(
    service,
    partOf({ fresh: [aTask({ id: "fresh" })], old: allOld, allOld, counted, known }),
    counted,
    0,
  );
}

const waiting = { waits: [{ at: 1000, waiting: 3, abandoned: 0 }] };
const none = { held: 0, unansweredShare: 0 };

table("the usual waits of a site", (given: Given) => findings(given).usualWaits, {
  "are those of its old tasks": [{ old: waiting }, having({ held: 3 })],
  "leave out a task that is stopping": [
    { old: waiting, oldTask: { desiredState: "SHUTDOWN" } },
    none,
  ],
  "leave out a task that has failed": [
    { old: waiting, oldTask: { status: { state: "FAILED" } } },
    none,
  ],
  "excuse everything while the proxies connect": [
    { listenedMs: -1 },
    { held: 0, unansweredShare: 1 },
  ],
  "are known from the first report": [{ listenedMs: -1, old: answered(1) }, none],
});

const fresh = answered(5, 5);
const [proven, unproven] = [having([{ isProven: true }]), having([{ isProven: false }])];
const recovered = (recoveredAt: number) => ({
  fresh: { ...fresh, ...probed(200, { recoveredAt }) },
});
const wasDown = { probes: { wasDown: true }, oldRequests: 9 };

table("a suspicion against a version", (given: Given) => findings(given).suspicions, {
  "is proven by five errors in a row": [{ fresh }, having([{ isProven: true, graceMs: 30_000 }])],
  "is not proven by four": [{ fresh: answered(4, 4) }, unproven],
  "is not proven if the old one often failed": [{ fresh, old: answered(10, 4) }, unproven],
  "does not arise while the old one fails too": [{ fresh, old: fresh }, []],
  "does not arise from eight errors in ten": [{ fresh: answered(10, 8) }, []],
  "ends with a good answer": [
    { fresh: { seconds: [...answered(20, 20, 999).seconds, ...answered(1).seconds] } },
    [],
  ],
  "has more patience with a 503": [
    { fresh: { ...fresh, ...probed(503) } },
    having([{ graceMs: 120_000 }]),
  ],
  "does not arise during a slow start": [
    { fresh, traffic: { probes: { startsSlowly: true } } },
    [],
  ],
  "does not arise at its end": [recovered(999), []],
  "arises after it": [recovered(998), proven],
  "ignores the GET of a task with a health check": [
    { old: probed(200), fresh: probed(500, { isChecked: true }) },
    [],
  ],
  "does not arise if a quiet site was down": [{ fresh, traffic: wasDown }, []],
  "does not arise if a busy site served nobody": [
    { fresh, traffic: { ...wasDown, oldErrors: 9, wasBusy: true } },
    [],
  ],
  "is proven by three waiting requests": [{ fresh: waiting }, proven],
  "is not proven by them if the GET works": [{ fresh: { ...waiting, ...probed(200) } }, unproven],
});
