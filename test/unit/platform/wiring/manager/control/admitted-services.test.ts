import { must } from "../../../../../../src/base/assert.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { admissions } from "../../../../../../src/platform/wiring/manager/control/admissions.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../../../support/tables.ts";

const web = aNamedService("shop_web");
const spec = must(web.spec, "the spec");

table(
  "the expiry of a stack without other services",
  (stored: Service | undefined) => {
    const tx = stateWith({ expiry: [{ id: "shop" }] });
    for (const admission of admissions)
      admission.beforeRequest?.(tx, spec, stored ? { stored } : {});
    return tx.get("expiry", "shop")?.id;
  },
  {
    "does not pass to a new service": [undefined, undefined],
    "outlasts an update": [web, "shop"],
  },
);

const onShare = aTaskSpecMounting("data", {
  volume: { driverOptions: { type: "nfs", o: "addr=nas.test", device: ":/data" } },
});

table(
  "other options for a volume with data",
  (isRollback: boolean) => {
    const stored = aNamedService("web", { task: aTaskSpecMounting("data") });
    const view = stateWithData({ service: [stored] });
    for (const admission of admissions)
      admission.check?.(view, "web", aServiceSpec({ task: onShare }), { stored, isRollback });
  },
  {
    "are refused in an update": [false, refused(/cannot be changed/)],
    "do not hold up a rollback": [true, accepted],
  },
);
