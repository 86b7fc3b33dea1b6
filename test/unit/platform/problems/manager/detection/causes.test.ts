import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { SetSilenceRequest } from "../../../../../../src/gen/skep/SetSilenceRequest.ts";
import { toDuration } from "../../../../../../src/model/time.ts";
import { listProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import { levelOf } from "../../../../../../src/platform/problems/manager/detection/levels.ts";
import {
  nextSilences,
  requestedProblems,
} from "../../../../../../src/platform/problems/manager/detection/silences.ts";
import { aCluster, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import {
  aHost,
  aNamedService,
  aRoutedService,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { asyncTable, having } from "../../../../../support/tables.ts";
import { ago, exit1, nowMs, task } from "./tasks.ts";

const list = (given: State) =>
  listProblems(stateWith({ node: [aHost(1)], ...given }), new FakeClock(nowMs));

/** The kind and level of each problem. Consequences are marked with ">". */
async function summary(given: State): Promise<string> {
  return (await list(given))
    .map((problem) => `${problem.causeId ? ">" : ""}${problem.kind}:${levelOf(problem)}`)
    .join(" ");
}

const failed = (serviceId: string, age = 5) =>
  task("FAILED", age, exit1, { id: `${serviceId}${99 - age}`, serviceId });
const withEnv = (name: string, ...env: string[]) =>
  aNamedService(name, { task: aTaskSpec({ container: { image: "web:1", env } }) });
const failing = (percent: number) => ({
  failingRoutes: { routes: [{ route: "a.test/api", percent }] },
});
const strains = { list: [{ kind: "disk-use" }, { kind: "disk-filling" }] };
const shortOf = (resource: string, isUsedUp = false) => ({
  node: [aHost(1, { strains, pressure: { shortages: [{ resource, isUsedUp }] } })],
});
const pair = aNamedService("web", { replicated: { replicas: 2 } });
const outage = { service: [pair], task: [failed("web")] };
const second = task("RUNNING", 900, "", { serviceId: "web", slot: 2 });
const degraded = { ...outage, task: [failed("web"), second] };
const crashes = [30, 20, 10].map((age) => failed("web", age));
const fullDisk = { ...shortOf("disk", true), ...outage };
const certificate = (age: number): State => ({
  service: [aRoutedService("web", "a.test:80")],
  certificate: [{ id: "a.test", wanted: "ISSUER_SECRET", served: { expiresAt: ago(age) } }],
});
const apiCertificate = (age: number) => ({
  node: [aHost(1, { apiCertificate: { expiresAt: ago(age), caExpiresAt: ago(-1e8) } })],
});

asyncTable("the level of", summary, {
  "a degraded service": [degraded, "replicas:1"],
  "a service without a task": [outage, "replicas:3"],
  "one crashing replica of two": [{ ...outage, task: [...crashes, second] }, "crash-loop:2"],
  "a crashing service between two crashes": [
    { ...outage, task: [...crashes, task("RUNNING", 1, "", { id: "web99", serviceId: "web" })] },
    "crash-loop:3",
  ],
  "a service that had run for days before its crashes, and has recovered": [
    {
      ...outage,
      task: [
        task("FAILED", 90, exit1, {
          id: "web0",
          serviceId: "web",
          status: { runningAt: ago(1e6) },
        }),
        failed("web", 80),
        failed("web", 70),
        task("RUNNING", 65, "", { id: "web99", serviceId: "web" }),
      ],
    },
    "",
  ],
  "a site's expiring certificate": [certificate(-60), "certificate:1"],
  "a site's expired certificate": [certificate(60), "certificate:3"],
  "the API's expiring certificate": [apiCertificate(-60), "expiry:1"],
  "the API's expired certificate": [apiCertificate(60), "expiry:2"],
  "a route with some errors": [{ service: [{ ...pair, ...failing(9) }] }, "failing-route:2"],
  "a route with only errors": [{ service: [{ ...pair, ...failing(99) }] }, "failing-route:3"],
});

asyncTable("the consequences of a node", summary, {
  "with a full disk": [fullDisk, "node-pressure:2 >replicas:3 >disk-use:1 >disk-filling:1"],
  "with some space left include no task": [
    { ...shortOf("disk"), ...outage },
    "replicas:3 node-pressure:1 >disk-use:1 >disk-filling:1",
  ],
  "with little memory include no disk": [
    shortOf("memory"),
    "node-pressure:1 disk-filling:1 >disk-use:1",
  ],
  "that is down include a task that fits nowhere else, and its route": [
    {
      node: [aHost(1, {}, down)],
      service: [aNamedService("web", {}, failing(99))],
      task: [
        task("SHUTDOWN", 9, "", { serviceId: "web" }),
        task("PENDING", 5, "no suitable node", { serviceId: "web" }),
      ],
    },
    "node-down:2 >replicas:3 >failing-route:3",
  ],
  "that is down include no failure elsewhere": [
    { ...outage, node: [aHost(1), aHost(2, {}, down)] },
    "replicas:3 node-down:2",
  ],
});

const zero = { replicated: { replicas: 0 } };
const stoppedDb = aNamedService(
  "shop_db",
  {},
  { stopped: true, stopRecord: { user: "ada", at: ago(0) } },
);
const shop = (env: string, db: ServiceInput = stoppedDb) => ({
  service: [withEnv("shop_web", env), db],
  task: [failed("shop_web")],
});
const released = (given: ReleaseInput): State => ({
  release: [{ id: "shop/4", stack: "shop", number: 4, state: "RELEASE_DEPLOYED", ...given }],
});
const withCompose = (compose: string) => ({ ...shop("A=1"), ...released({ origin: { compose } }) });
const bothFail = (dbEnv: string) => ({
  ...shop("A=db:1", withEnv("shop_db", dbEnv)),
  task: [failed("shop_web"), failed("shop_db")],
});
const [linked, alone] = ["stopped:3 >replicas:3", "replicas:3"];

asyncTable("a dependency", summary, {
  "may be in a URL": [shop("URL=postgres://app:pw@db/shop"), linked],
  "may be a host": [shop("PGHOST=shop_db"), linked],
  "may be in depends_on": [withCompose("services: {web: {depends_on: [db]}}"), linked],
  "is not in a file that cannot be parsed": [withCompose("{["), alone],
  "is not any value": [shop("USER=db"), alone],
  "is not a part of a host name": [shop("URL=http://my-db:80"), alone],
  "is not in another stack": [shop("A=blog_db:1", aNamedService("blog_db", zero)), alone],
  "may be stopped while nothing fails": [{ ...shop("A=db:1"), task: [] }, ""],
  "may fail itself": [bothFail("A=1"), "replicas:3 >replicas:3"],
  "may be mutual": [bothFail("A=web:1"), "replicas:3 >replicas:3"],
});

const scaledDb = shop(
  "A=db:1",
  aNamedService("shop_db", zero, { previousSpec: { replicated: { replicas: 3 } } }),
);

asyncTable("a stopped dependency names", async (given: State) => (await list(given))[0], {
  "the stop": [
    shop("A=db:1"),
    having({ text: /shop_db was stopped by ada at 2023-.*"skep stack start shop shop_db"$/ }),
  ],
  "the manual scaling": [
    {
      ...scaledDb,
      ...released({
        byHand: {
          changes: [{ name: "shop_db", user: "bob", fields: ["Mode.Replicated.Replicas"] }],
        },
      }),
    },
    having({ text: /scaled to 0 by bob.*"skep service scale shop_db=3"$/ }),
  ],
  "the release": [
    {
      ...scaledDb,
      ...released({ steps: [{ name: "shop_db", action: "STEP_UPDATE", spec: zero }] }),
    },
    having({ text: /scaled to 0 by release 4,/ }),
  ],
});

const visited = aNamedService("web", zero, failing(100));

asyncTable("a site with 0 replicas", summary, {
  "is one problem if it has visitors": [{ service: [visited] }, "stopped:3"],
  "is none without them": [{ service: [aNamedService("web", zero)] }, ""],
  "is none after a stop": [{ service: [{ ...visited, stopped: true }] }, ""],
  "is none in maintenance": [
    { service: [visited], cluster: [aCluster({ maintenance: { sites: [{ host: "a.test" }] } })] },
    "",
  ],
});

asyncTable(
  "the problems that alert despite a silence",
  async ([given, before, after]: [Partial<SetSilenceRequest>, State, State]) => {
    const request = { kind: "", name: "", duration: toDuration(60_000), ...given };
    const requested = requestedProblems(request, await list(before));
    const silences = { list: nextSilences([], request, nowMs, requested) };
    const problems = await list({ ...after, cluster: [aCluster({ silences })] });
    return problems.flatMap(({ kind, silencedUntilMs }) => (silencedUntilMs ? [] : kind));
  },
  {
    "include no consequence": [[{ kind: "node-pressure" }, fullDisk, fullDisk], []],
    "include a disk that is full by now, and its outage": [
      [{ name: "host1" }, shortOf("disk"), fullDisk],
      ["node-pressure", "replicas"],
    ],
    "include the outage of a degraded service": [[{ name: "web" }, degraded, outage], ["replicas"]],
    "include nothing of a service that was silenced in advance": [
      [{ name: "web" }, {}, outage],
      [],
    ],
    "include an outage by a node that was silenced in advance": [
      [{ name: "host1" }, {}, fullDisk],
      ["replicas"],
    ],
    "include nothing worse, on request": [
      [{ name: "host1", evenIfWorse: true }, shortOf("disk"), fullDisk],
      [],
    ],
  },
);
