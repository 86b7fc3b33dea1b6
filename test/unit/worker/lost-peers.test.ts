import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import type { NetworkAssignment } from "../../../src/gen/skep/NetworkAssignment.ts";
import {
  endsConnections,
  type Health,
  initialHealth,
  missesMax,
  nextHealth,
  type Verdict,
} from "../../../src/worker/paths/health.ts";
import { planAnnouncements } from "../../../src/worker/paths/plan-announcements.ts";
import { type Parts, partOf, table } from "../../support/tables.ts";

table(
  "the connections to a task end",
  ([given, isUsed = true]: [Partial<Health>, boolean?]) =>
    endsConnections({ ...initialHealth, ...given }, { isUsed, hasOthers: false }),
  {
    "not if it need not answer": [[{ silences: missesMax + 25 }], false],
    "when the MTU has shrunk": [[{ verdict: "low-mtu", misses: missesMax + 2, answers: 1 }], true],
    "not if that was always low": [[{ verdict: "low-mtu", misses: missesMax + 2 }], false],
    "repeatedly while a silent one is in use": [
      [{ verdict: "silent", silences: missesMax + 50 }],
      true,
    ],
    "only once otherwise": [[{ verdict: "silent", silences: missesMax + 50 }, false], false],
  },
);

table(
  "a broken path is reported",
  (result: Verdict) =>
    nextHealth(
      { ...initialHealth, verdict: "silent", rounds: 4, answers: 9, misses: 9, silences: 9 },
      result,
      true,
    ).reported,
  { "in its fifth round": ["silent", "silent"], "not if it has just answered": ["open", "open"] },
);

table(
  "to an absent node, this one announces",
  ([own, network]: [Parts<EndpointAssignment>, Parts<NetworkAssignment>?]) => {
    const base = {
      taskId: "t",
      nodeId: "node1",
      networkId: "n",
      serving: true,
      address: "10.0.1.2/24",
      dataPathAddress: "10.77.0.1",
    };
    const endpoint = new Map(
      [own, { nodeId: "node2" }].map((one, n) => [
        String(n),
        partOf<EndpointAssignment>({ ...base, ...one }),
      ]),
    );
    return planAnnouncements(
      { endpoint, network: new Map([["n", partOf<NetworkAssignment>({ id: "n", ...network })]]) },
      "node1",
      new Set(["node2"]),
    ).get("n")?.sources;
  },
  {
    "both addresses of a task": [
      [{ address6: "fd00::2/64" }],
      [{ ip: "10.0.1.2", ip6: "fd00::2" }],
    ],
    "not its own address": [[{ taskId: "" }], undefined],
    "no task of another network": [[{ networkId: "other" }], undefined],
    "nothing on a local network": [[{}, { localSpec: {} }], undefined],
  },
);
