import type { RouteJson } from "../../../../src/api/wire/route.ts";
import type { LossJson, UnplacedJson } from "../../../../src/api/wire/swarm-check.ts";
import { chooseAction } from "../../../../src/cli/guard/choose-action.ts";
import { drainFindings } from "../../../../src/cli/guard/guard-drain.ts";
import { partOf, table } from "../../../support/tables.ts";

table("the response to a finding", chooseAction, {
  "a terminal asks": [{ canAsk: true }, "ask"],
  "a script warns": [{ canAsk: false }, "warn"],
  "the project turns the question off": [{ canAsk: true, setting: "warn" }, "warn"],
  "the project refuses": [{ canAsk: true, setting: "refuse" }, "refuse"],
  "the flag gets past that": [{ canAsk: true, setting: "refuse", flag: "warn" }, "warn"],
  "a script may still stop a service": [
    { canAsk: false, setting: "refuse", isRequested: true },
    "warn",
  ],
  "a terminal asks about that": [{ canAsk: true, setting: "refuse", isRequested: true }, "ask"],
  "the flag refuses even that": [{ canAsk: false, flag: "refuse", isRequested: true }, "refuse"],
  "refuse lets a script pass an opt-in finding": [
    { canAsk: false, setting: "refuse", isOptIn: true },
    "warn",
  ],
  "a terminal asks about it": [{ canAsk: true, flag: "refuse", isOptIn: true }, "ask"],
  "refuse-all refuses it": [{ canAsk: false, setting: "refuse-all", isOptIn: true }, "refuse"],
  "refuse-all still lets a script stop a service": [
    { canAsk: false, setting: "refuse-all", isRequested: true },
    "warn",
  ],
});

interface Drain {
  Cause?: UnplacedJson["Cause"];
  Resumes?: boolean;
  routed?: string;
  soleImageOf?: string;
  stopBlocked?: boolean;
}

function countFindings({
  Cause,
  Resumes = false,
  routed = "1",
  soleImageOf = "db",
  ...flags
}: Drain): number {
  const route = partOf<RouteJson>({ ServiceID: routed, Host: "a.test", Path: "", Port: 80 });
  const loss = partOf<LossJson>({
    Pauses: [{ ServiceID: "1", Service: "web", Resumes }],
    Unplaced: Cause ? [{ ServiceID: "1", Cause }] : [],
    Images: [{ Services: [soleImageOf] }],
  });
  return drainFindings([route], loss, flags).length;
}

table("the findings of a drain", countFindings, {
  "no other node fits": [{ Cause: "no-node" }, 1],
  "the only task of a global service": [{}, 1],
  "a blocked task is stopped": [{ Cause: "host-path", stopBlocked: true }, 1],
  "none if it runs on": [{ Cause: "host-path" }, 0],
  "none without a route": [{ Cause: "no-node", routed: "2" }, 0],
  "none if another node takes over": [{ Resumes: true }, 0],
  "none if the volume moves": [{ Cause: "volume" }, 0],
  "none if the node hands over the image": [{ soleImageOf: "web" }, 0],
});
