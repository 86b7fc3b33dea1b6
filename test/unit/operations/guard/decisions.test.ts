import type { RouteJson } from "../../../../src/api/wire/route.ts";
import type { LossJson, UnplacedJson } from "../../../../src/api/wire/swarm-check.ts";
import { chooseAction } from "../../../../src/operations/guard/choose-action.ts";
import { drainFindings } from "../../../../src/operations/nodes/guard-drain.ts";
import { partOf, table } from "../../../support/tables.ts";

const script = { flags: {}, canAsk: false, effect: "harm" } as const;
const terminal = { ...script, canAsk: true };

table("the response to a finding", chooseAction, {
  "a script refuses harm": [script, "refuse"],
  "a script warns of a notice": [{ ...script, effect: "notice" }, "warn"],
  "a terminal asks about harm": [terminal, "ask"],
  "a terminal asks about a notice": [{ ...terminal, effect: "notice" }, "ask"],
  "--yes accepts harm": [{ ...script, flags: { yes: true } }, "warn"],
  "so does the project's warn": [{ ...script, setting: "warn" }, "warn"],
  "refuse refuses a notice": [{ ...terminal, setting: "refuse", effect: "notice" }, "refuse"],
  "so does refuse-all": [{ ...script, setting: "refuse-all", effect: "notice" }, "refuse"],
  "--yes does not get past refuse": [
    { ...script, setting: "refuse", flags: { yes: true } },
    "refuse",
  ],
  "--on-undo does": [{ ...script, setting: "refuse", flags: { onUndo: "warn" } }, "warn"],
  "a terminal does not ask about the purpose": [{ ...terminal, effect: "purpose" }, "warn"],
  "not even with --on-undo ask": [
    { ...terminal, effect: "purpose", flags: { onUndo: "ask" } },
    "warn",
  ],
  "the project does not refuse it": [{ ...script, setting: "refuse", effect: "purpose" }, "warn"],
  "the flag does": [{ ...script, flags: { onUndo: "refuse" }, effect: "purpose" }, "refuse"],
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
