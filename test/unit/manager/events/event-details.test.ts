import type { Service } from "../../../../src/gen/skep/Service.ts";
import { describeEvent } from "../../../../src/manager/events/watch.ts";
import { aService } from "../../../support/fakes/builders.ts";
import { table } from "../../../support/tables.ts";

const scaled = aService({ autoscale: { changes: [{ reason: "cpu" }] } });

table(
  "the event of a service names the autoscaler's reason",
  (previous: Service) =>
    describeEvent({ table: "service", kind: "update", previous, object: scaled }, 0)?.attributes[
      "autoscale.reason"
    ],
  { "when that has scaled it": [aService(), "cpu"], "not at later changes": [scaled, undefined] },
);
