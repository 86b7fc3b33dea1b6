import type { OutdatedProxyJson } from "../../../src/api/wire/route.ts";
import type { BlockerJson, ServiceJson } from "../../../src/api/wire/service.ts";
import {
  followUpGraceMs,
  nextOutcome,
  releaseGraceMs,
  routesTimeoutMs,
  serviceGraceMs,
  type WaitState,
} from "../../../src/operations/wait/outcome.ts";
import { notRunningMessages } from "../../../src/operations/wait/wait-for-restarts.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";

const hourMs = 3_600_000;
const done = { kind: "done" } as const;
const serving = { kind: "serving" };
const blocked = { kind: "blocked", part: "tasks", causes: ["cause; remedy"] };
const stalled = (Kind: BlockerJson["Kind"], StalledMs = hourMs, Remedy = "remedy") => ({
  change: {
    kind: "working",
    blockers: [null, { Kind, Cause: "cause", Remedy, StalledMs }],
  } as const,
});
const proxy = (State: OutdatedProxyJson["State"], Hostname = "host2", Problems: string[] = []) => ({
  Hostname,
  State,
  Problems,
});

table(
  "a wait",
  (given: Partial<WaitState>) =>
    nextOutcome({ change: done, graceMs: serviceGraceMs, waitedMs: hourMs, proxies: [], ...given }),
  {
    "ends as serving": [{}, serving],
    "ends with a failure": [
      { change: { kind: "failed", message: "why" } },
      { kind: "failed", message: "why" },
    ],
    "has no limit without a blocker": [{ change: { kind: "working" } }, undefined],
    "is blocked without a node": [stalled("placement"), blocked],
    "adds no remedy to a cause that has one": [
      stalled("placement", hourMs, ""),
      having({ causes: ["cause"] }),
    ],
    "is blocked by a wrong port": [stalled("wrong-port", 90_000), blocked],
    "gives a second port more than a minute": [stalled("wrong-port", 89_000), undefined],
    "gives the first port minutes": [stalled("closed-port", 240_000), undefined],
    "gives an earlier blocker its full time": [
      { ...stalled("placement"), waitedMs: 1_000 },
      undefined,
    ],
    "is blocked in the end without a recorded reason": [stalled("stalled"), blocked],
    "leaves that to the leader in a release": [
      { ...stalled("stalled"), graceMs: releaseGraceMs },
      undefined,
    ],
    "continues with the user's own timeout": [{ ...stalled("placement"), graceMs: {} }, undefined],
    "continues for a newer leader's kind": [stalled("new" as BlockerJson["Kind"]), undefined],
    "ends sooner after the command's own work": [
      { ...stalled("placement", 5_000), graceMs: followUpGraceMs },
      blocked,
    ],
    "continues for a proxy": [{ proxies: [proxy("pending")], waitedMs: 1_000 }, undefined],
    "does not continue for a node that is down": [
      { proxies: [proxy("unreachable")], waitedMs: 0 },
      serving,
    ],
    "is blocked by a proxy that rejects the routes": [
      { proxies: [proxy("failed", "host2", ["bad; fix it"])], waitedMs: 0 },
      having({ part: "routes", causes: [/host2 .*: bad; fix it$/] }),
    ],
    "continues for the other proxies meanwhile": [
      { proxies: [proxy("failed"), proxy("pending", "host3")], waitedMs: 0 },
      undefined,
    ],
    "is blocked by proxies that stay silent": [
      { proxies: [proxy("pending"), proxy("pending", "host3")], waitedMs: routesTimeoutMs },
      having({ part: "routes", causes: [/host2, host3 .* not confirmed/] }),
    ],
  },
);

const down = { State: "down", Ready: 0, Wanted: 1, Problem: "", GivenUpTaskID: "" };

table(
  "after a command has stopped its tasks, a service",
  (given: Parts<ServiceJson>) => {
    const Spec = { Name: "web", Mode: { Replicated: {} } };
    return notRunningMessages([partOf<ServiceJson>({ Spec, ...given })], ["cause; remedy"]).join();
  },
  {
    "is not mentioned if it runs": [{ Standing: { ...down, Ready: 1 } }, ""],
    "is named if it does not": [{ Standing: down }, /^service web does not run yet/],
    "has its problem shown": [{ Standing: { ...down, Problem: "why" } }, /^why; /],
    "is not named twice": [{ Standing: { ...down, Blocker: { Cause: "cause" } } }, ""],
    "is named if it is stopped": [{ Standing: down, Stopped: true }, /stays stopped/],
    "is not mentioned if it is a job": [
      { Standing: down, Spec: { Mode: { ReplicatedJob: {} } } },
      "",
    ],
  },
);
