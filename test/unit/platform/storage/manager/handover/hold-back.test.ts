import type { DockerDeploy } from "../../../../../../src/gen/skep/DockerDeploy.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import {
  endHolds,
  holdBack,
} from "../../../../../../src/platform/storage/manager/handover/hold-back.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const writer = (name: string, mount: MountInput = {}, given: ServiceInput = {}) =>
  aNamedService(name, { task: aTaskSpecMounting("data", mount) }, given);

table(
  "a service that Docker's client has created",
  ([other, serviceIds = []]: [Service, string[]?]) => {
    const tx = stateWith({ service: [other, writer("shop_new")] });
    holdBack(tx, "shop_new", partOf({ serviceIds }));
    return tx.get("service", "shop_new")?.handover;
  },
  {
    "waits if it may be another one renamed": [
      [writer("shop_old")],
      having({ heldBackBy: "shop_old", yielded: ["data"] }),
    ],
    "starts if the deploy has both": [[writer("shop_old"), ["shop_old"]], undefined],
    "starts if it has another volume": [[writer("shop_old", { source: "other" })], undefined],
    "starts if it mounts it elsewhere": [[writer("shop_old", { target: "/other" })], undefined],
  },
);

table(
  "a service that is held back",
  ([old, serviceIds = []]: [ServiceInput, string[]?]) => {
    const tx = stateWith({
      service: [
        writer("shop_old", {}, old),
        writer("shop_new", {}, { handover: { heldBackBy: "shop_old", yielded: ["data"] } }),
      ],
    });
    endHolds(tx, "shop_old", partOf<DockerDeploy>({ serviceIds }));
    return tx.get("service", "shop_new")?.handover?.yielded ?? [];
  },
  {
    "goes on waiting after another deploy": [[{}], ["data"]],
    "starts when its own deploy names the rival": [[{}, ["shop_new"]], []],
    "starts when the rival is removed": [[{ pendingDelete: true }], []],
  },
);
