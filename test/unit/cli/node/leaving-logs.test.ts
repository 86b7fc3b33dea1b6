import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { leavingLogsText } from "../../../../src/cli/node/lifecycle/leaving-logs.ts";
import { partOf, table } from "../../../support/tables.ts";

type Given = { ids?: string[]; isDown?: boolean; hasCollector?: boolean };

const services = ["web", "db", "elsewhere"].map((Name) =>
  partOf<ServiceJson>({ ID: Name, Spec: { Name } }),
);
const ofNode = "the tasks that were removed from it, and of its route proxy.";
const all = `These logs go with east: those of its tasks of db, web, of ${ofNode}`;

table(
  "the logs that go with a retired node",
  ({ ids = ["web", "web", "db"], isDown = false, hasCollector = false }: Given) =>
    leavingLogsText(
      { name: "east", isDown },
      ids.map((ServiceID) => ({ ServiceID })),
      services,
      hasCollector,
    ),
  {
    "can be saved first": [
      {},
      `${all} To keep some, first run "skep service logs SERVICE > FILE".`,
    ],
    "cannot if it is down": [{ isDown: true }, all],
    "are in a collector": [
      { hasCollector: true },
      `${all} The log collector keeps what it has received.`,
    ],
    "name no service without tasks": [{ ids: [] }, `These logs go with east: those of ${ofNode}`],
  },
);
