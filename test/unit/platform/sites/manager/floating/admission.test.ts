import type { AddAddressRequest } from "../../../../../../src/gen/skep/AddAddressRequest.ts";
import type { FloatingAddressInput } from "../../../../../../src/gen/skep/FloatingAddress.ts";
import type { FloatingReportInput } from "../../../../../../src/gen/skep/FloatingReport.ts";
import {
  checkAddressProbes,
  withAddress,
} from "../../../../../../src/platform/sites/manager/floating/admit-address.ts";
import { aCluster, aService } from "../../../../../support/fakes/builders.ts";
import { aHost, down, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";

const ip = "192.0.2.9";
const listing = (...addresses: FloatingAddressInput[]) => ({
  cluster: [aCluster({ floating: { addresses } })],
});
const other = { ip: "192.0.2.8", hook: "" };
const absent = (floating: string) => ({
  node: [aHost(1, { addresses: { ips: [ip] }, floating: { reports: [{ ip: floating }] } }, down)],
});

table(
  "a floating address",
  ([request, given]: [Partial<AddAddressRequest>, State?]) =>
    withAddress(stateWith({ service: [aService()], ...given }), {
      ip,
      hook: "",
      hookTimeoutMs: 0,
      ...request,
    }),
  {
    "is added": [[{}], having([{ ip, hookTimeoutMs: 0 }])],
    "is not link-local": [[{ ip: "169.254.0.9" }], refused(/cannot be a floating address/)],
    "gets a hook": [
      [{ hook: "web" }, listing(other, { ip })],
      having([other, { hook: "web", hookTimeoutMs: 90_000 }]),
    ],
    "gets another hook": [
      [{ hook: "web", hookTimeoutMs: 2_000 }, listing({ ip, hook: "old" })],
      having([{ hook: "web", hookTimeoutMs: 2_000 }]),
    ],
    "does not lose its hook": [[{}, listing({ ip, hook: "old" })], refused(/has the hook old/)],
    "keeps it after a restore": [
      [{}, listing(other, { ip, hook: "old", isRestored: true })],
      having([other, { hook: "old", isRestored: false }]),
    ],
    "may get another one then": [
      [{ hook: "web" }, listing({ ip, isRestored: true })],
      having([{ hook: "web" }]),
    ],
    "has no timeout without a hook": [[{ hookTimeoutMs: 2_000 }], refused(/needs --hook/)],
    "has no tiny timeout": [[{ hook: "web", hookTimeoutMs: 999 }], refused(/1s to 10m/)],
    "has no huge timeout": [[{ hook: "web", hookTimeoutMs: 600_001 }], refused(/1s to 10m/)],
    "is one of at most 16": [[{}, listing(...Array(16).fill(other))], refused(/at most 16/)],
    "is not that of an absent node": [[{}, absent(other.ip)], refused(/node host1 has it/)],
    "may have floated there": [[{}, absent(ip)], accepted],
    "is no host name": [[{ ip: "a.test" }], refused(/cannot be a floating address/)],
    "is left to the probes if a ready node lists it": [
      [{}, { node: [aHost(1, { addresses: { ips: [ip] } })] }],
      accepted,
    ],
  },
);

table(
  "the nodes' answers about an address",
  (reports: FloatingReportInput[]) =>
    checkAddressProbes(
      ip,
      reports.map((report, at) => aHost(at, { floating: { reports: [{ ip, ...report }] } })),
    ),
  {
    "must come": [[], refused(/in time/)],
    "must name no rival": [[{}, { rival: "mac" }], refused(/another machine has it/)],
    "must name a holder": [[{ obstacle: "no subnet" }], refused(/no node can hold it/)],
    "need only one": [[{ obstacle: "no subnet" }, {}], accepted],
  },
);
