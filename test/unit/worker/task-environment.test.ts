import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import type { ServiceAssignment } from "../../../src/gen/skep/ServiceAssignment.ts";
import type { Shortage } from "../../../src/gen/skep/Shortage.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { isTransientState } from "../../../src/worker/agent/reporter.ts";
import { forwardingOf } from "../../../src/worker/executor/forwarding.ts";
import { type HealthStatus, nextProbeDelayMs } from "../../../src/worker/executor/health-check.ts";
import { hostsFile } from "../../../src/worker/executor/name-files.ts";
import { nextTaskStep } from "../../../src/worker/executor/next-task-step.ts";
import { redactTaskError } from "../../../src/worker/executor/redact-error.ts";
import { stopDelayMs } from "../../../src/worker/executor/stop-delay.ts";
import { usableSet } from "../../../src/worker/paths/usable-set.ts";
import type { Resource } from "../../../src/worker/pressure/evaluate-pressure.ts";
import { evaluatePressure } from "../../../src/worker/pressure/evaluate-pressure.ts";
import { explainNodeFault } from "../../../src/worker/pressure/node-fault.ts";
import { openSubpath } from "../../../src/worker/volumes/subpath.ts";
import { aTask } from "../../support/fakes/builders.ts";
import { aNamedService } from "../../support/fakes/states.ts";
import { tempFolder, writeFiles } from "../../support/folders.ts";
import { having, type Parts, partOf, refused, table } from "../../support/tables.ts";

table(
  "host-gateway in a task's hosts file",
  (gatewayIps: string[]) =>
    hostsFile(aTask({ spec: { container: { hosts: ["host-gateway up"] } } }), "web", {
      hosts: "",
      resolvConf: "",
      gateway: "172.18.0.1",
      gatewayIps,
    }).trim(),
  {
    "is the gateway": [[], "172.18.0.1\tup"],
    "is the daemon's option if that is set": [["10.0.0.9"], "10.0.0.9\tup"],
  },
);

const anEndpoint = (given: Parts<EndpointAssignment>) =>
  partOf<EndpointAssignment>({
    id: "other",
    networkId: "n",
    serviceId: "service1",
    taskId: "task2",
    serving: true,
    ...given,
  });

table(
  "an automatic stop delay",
  (given: Parts<EndpointAssignment>) =>
    stopDelayMs(aTask(), {
      service: new Map([
        [
          "service1",
          partOf<ServiceAssignment>({
            stopDelay: { seconds: 2, nanos: 0 },
            stopDelayIsAutomatic: true,
          }),
        ],
      ]),
      endpoint: new Map([["other", anEndpoint(given)]]),
    }),
  {
    "holds while another task serves": [{}, 2000],
    "does not count the task itself": [{ taskId: "task1" }, 0],
    "does not count other services": [{ serviceId: "db" }, 0],
  },
);

table(
  "an endpoint behind a low MTU",
  (other: Parts<EndpointAssignment>) => {
    const endpoint = new Map(
      [anEndpoint({ ...other, id: "narrow", serving: true }), anEndpoint(other)].map(
        (assignment) => [assignment.id, assignment],
      ),
    );
    return usableSet(partOf({ endpoint }), ({ id }) =>
      id === "narrow" ? "low-mtu" : "open",
    ).endpoint.get("narrow")?.serving;
  },
  {
    "yields to an open one": [{}, false],
    "serves if that one does not": [{ serving: false }, true],
    "serves if both are standalone containers": [{ serviceId: "" }, true],
  },
);

table(
  "the journal quotes a task's variables",
  (name: string) =>
    redactTaskError(
      aTask({
        serviceAnnotations: aNamedService(name).spec?.annotations ?? null,
        spec: { container: { env: ["KEY=long-password"] } },
      }),
      "bad long-password",
    ).includes("long-password"),
  { "outside a stack": ["web", true], "not in one": ["shop_web", false] },
);

table("a running task", (desired: Task["desiredState"]) => nextTaskStep(desired, "RUNNING").kind, {
  "is stopped when it is orphaned": ["ORPHANED", "shutdown"],
  "is watched otherwise": ["RUNNING", "wait"],
});

const usedUp = (resource: string) => [{ resource, isUsedUp: true, message: "" }];

table(
  "inodes just above the mark",
  (before: Shortage[]) =>
    evaluatePressure(
      ["at /a", "at /b"].map((place) => ({ resource: "inodes", place, total: 1e7, free: 130 })),
      before,
    ),
  {
    "are low, at the first such place": [[], having([{ isUsedUp: false, message: /at \/a/ }])],
    "stay used up": [usedUp("inodes"), having([{ isUsedUp: true }])],
    "are judged apart from memory": [usedUp("memory"), having([{ isUsedUp: false }])],
  },
);

table(
  "a program's complaint about space",
  (shortages: Shortage[]) =>
    explainNodeFault(new Error("runc: no space left on device"), shortages),
  {
    "is the fault of a node under pressure": [
      [{ resource: "disk", isUsedUp: false, message: "low" }],
      /^low; runc/,
    ],
    "is not that of another node": [[], undefined],
  },
);

table(
  "the subpath of a volume",
  (path: string) => {
    const opened = openSubpath(
      { name: "data", mountpoint: writeFiles(tempFolder("volume"), { "a/b": "" }) },
      path,
    );
    opened.close();
    return opened.isFolder;
  },
  {
    "may be a folder": ["a", true],
    "may be a file": ["a/b", false],
    "must exist": ["c", refused(/create it in the volume first/)],
  },
);

table(
  "a low resource names its mark",
  (resource: Resource) =>
    evaluatePressure(
      [{ resource, place: "here", total: 2 ** 40, free: resource === "pids" ? 500 : 2 ** 27 }],
      [],
    )[0]?.message,
  {
    "as a size for a disk": ["disk", /needs 1 ?GiB/],
    "as a size for memory": ["memory", /needs 256 ?MiB/],
    "as a count for process ids": ["pids", /needs 1000 to/],
  },
);

table(
  "process ids just above the low mark",
  (before: Shortage[]) =>
    evaluatePressure([{ resource: "pids", place: "here", total: 1e6, free: 1100 }], before).length,
  {
    "begin no shortage": [[], 0],
    "end none": [usedUp("pids"), 1],
  },
);

table(
  "an obscure error is explained",
  (shortages: Shortage[]) => explainNodeFault(new Error("failed"), shortages),
  {
    "only by what is used up": [
      [
        { resource: "memory", isUsedUp: false, message: "low" },
        { resource: "disk", isUsedUp: true, message: "full" },
      ],
      "full; failed",
    ],
  },
);

table(
  "the report of a task may wait",
  (state: Task["desiredState"]) => isTransientState(state, aTask()),
  {
    "when it is accepted": ["ACCEPTED", true],
    "when it starts": ["STARTING", true],
    "not when it fails": ["FAILED", false],
  },
);

table(
  "within the start period, a container is probed",
  (status: HealthStatus) =>
    nextProbeDelayMs(
      { status, failingStreak: 0 },
      0,
      partOf({ startPeriodMs: 60, startIntervalMs: 5, intervalMs: 30 }),
    ),
  {
    "at the start interval": ["starting", 5],
    "at the regular one once it is healthy": ["healthy", 30],
  },
);

table(
  "a stopped replica forwards",
  (slot: number) =>
    forwardingOf(
      anEndpoint({ slot, nodeId: "node1" }),
      [1, 2].map((n) => anEndpoint({ slot: n, nodeId: "node2", address: `10.0.1.${n}/24` })),
    ).to,
  {
    "to its successor on another node": [1, ["10.0.1.1"]],
    "to all others without one": [3, ["10.0.1.1", "10.0.1.2"]],
  },
);
