import type { ProbedVersions } from "../../../../../../src/gen/skep/ProbedVersions.ts";
import type { RouteCheck } from "../../../../../../src/gen/skep/RouteCheck.ts";
import { suspectRoutes } from "../../../../../../src/platform/sites/manager/traffic/evaluate-routes.ts";
import {
  type ProbeEvidence,
  probedVersions,
  suspectProbes,
} from "../../../../../../src/platform/sites/manager/traffic/probes.ts";
import { aNamedService } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { probed } from "./answers.ts";

const [good, bad, route] = [probed(200).probes, probed(500).probes, "a.test"];
const unknown = { wasDown: false, startsSlowly: false, wellOnOld: [], wellOnNew: [] };
const wellOnOld = { ...unknown, wellOnOld: [route] };
const slow = { ...unknown, startsSlowly: true };

table(
  "the answers to Skep's GET",
  ({ known, ...given }: Partial<ProbeEvidence> & { known?: ProbedVersions }) =>
    probedVersions(known, [route], { fresh: [], oldRunning: [], oldStopped: [], ...given }),
  {
    "may be missing": [{}, unknown],
    "show a route that only the old version serves": [{ oldRunning: good, fresh: bad }, wellOnOld],
    "clear the new version with one success": [
      { oldRunning: good, fresh: [...bad, ...good] },
      { ...unknown, wellOnNew: [route] },
    ],
    "say nothing of another route": [{ fresh: probed(200, { route: "b.test" }).probes }, unknown],
    "of running tasks outweigh those of stopped ones": [
      { oldRunning: bad, oldStopped: good },
      { ...unknown, wasDown: true },
    ],
    "of stopped tasks count if none runs": [{ oldStopped: bad }, { ...unknown, wasDown: true }],
    "are remembered": [{ known: wellOnOld }, wellOnOld],
    "show a slow start by a recovery": [
      { fresh: probed(200, { recoveredAt: 9 }).probes },
      having({ startsSlowly: true }),
    ],
    "leave a slow start known": [{ known: slow }, slow],
  },
);

table(
  "a failed GET in an update",
  (status: number) => suspectProbes(wellOnOld, probed(status).probes),
  {
    "gets 30 seconds for an error": [500, having([{ reason: /^500 to/, graceMs: 30_000 }])],
    "gets two minutes without an answer": [
      0,
      having([{ reason: /^nothing to/, graceMs: 120_000 }]),
    ],
  },
);

const got = (status: number) => ({ answers: [{ route, status }] });
const fault = (untilMs: number, note: RegExp) => having({ isFault: true, untilMs, note });

table(
  "the route of a new service",
  ({ test = [], ...check }: Partial<RouteCheck> & { test?: string[] }) =>
    suspectRoutes(
      aNamedService("web", {
        annotations: { labels: { "skep.routes": "a.test:80" } },
        task: { container: { healthcheck: { test } } },
      }),
      partOf({ served: [route], answers: [], ...check }),
      { upAtMs: 0, allUpAtMs: 0, crashGraceUntilMs: 0 },
    ),
  {
    "waits briefly for the GET": [{}, having({ isFault: false, untilMs: 1_500 })],
    "does not wait if there is a health check": [{ test: ["CMD", "true"] }, undefined],
    "is cleared by a good answer": [got(200), undefined],
    "may fail for 30 seconds": [got(500), fault(30_000, /answers 500 to Skep's GET of a.test/)],
    "may be silent for two minutes": [got(0), fault(120_000, /answers nothing/)],
    "must serve its visitors too": [
      { ...got(200), failsVisitors: true },
      fault(30_000, /all visitors of a.test/),
    ],
    "may fail if it was not served before": [
      { ...got(500), failsVisitors: true, served: [] },
      undefined,
    ],
  },
);
