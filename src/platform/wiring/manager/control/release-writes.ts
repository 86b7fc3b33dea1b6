import { must } from "../../../../base/assert.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { writeNewNetwork } from "../../../../manager/control/networks.ts";
import {
  writeNewService,
  writeRemoval,
  writeRollback,
  writeUpdate,
} from "../../../../manager/control/write-service.ts";
import { activeReleaseOf, stackOfSpec } from "../../../../model/releases.ts";
import { validateNetworkSpec } from "../../../../model/validate/network.ts";
import { validateServiceSpec } from "../../../../model/validate/service.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { rollOut } from "../../../deploys/manager/file-rollout.ts";
import { releaseAuthorship } from "../../../deploys/manager/releases/authorship.ts";
import type { Writes } from "../../../deploys/manager/releases/writes.ts";
import { ClusterImageInventory } from "../../../images/manager/image-inventory.ts";
import { routeWarnings } from "../../../sites/manager/routes/route-warnings.ts";
import { admissions } from "./admissions.ts";
import { imageAndPortWarnings, settingWarnings, withSpecBeforeWrite } from "./service-notes.ts";

/** The store writes that releases perform, with the same validation and warnings as individual API requests. */
export function releaseWrites(): Writes {
  const imageInventory = new ClusterImageInventory();
  const warningsOf = (
    view: StoreView,
    id: string,
    nowMs: number,
    before: ServiceSpec | null = null,
  ): string[] => {
    const service = withSpecBeforeWrite(
      must(view.get("service", id), "the written service"),
      before,
    );
    return [
      ...imageAndPortWarnings({ view, imageInventory, nowMs }, service),
      ...settingWarnings(view, service),
      ...routeWarnings(view, service, before),
    ];
  };
  return {
    createNetwork(tx, id, spec) {
      validateNetworkSpec(spec);
      writeNewNetwork(tx, id, spec);
    },
    createService(tx, id, spec, nowMs, question) {
      validateServiceSpec(spec);
      return [
        ...writeNewService(
          tx,
          id,
          spec,
          { admissions, ...releaseAuthorship(tx, spec, nowMs) },
          originOf(tx, spec),
          question,
        ),
        ...warningsOf(tx, id, nowMs),
      ];
    },
    updateService(tx, service, spec, nowMs) {
      validateServiceSpec(spec);
      const warnings = writeUpdate(
        tx,
        { ...service, ...originOf(tx, spec) },
        { spec, registryAuthFrom: "spec", restartsUpdate: true, cause: "start" },
        { admissions, ...releaseAuthorship(tx, spec, nowMs) },
      );
      return [...warnings, ...warningsOf(tx, service.id, nowMs, service.spec)];
    },
    rollBackService: (tx, service, spec, nowMs) =>
      writeRollback(tx, service, spec, { admissions, ...releaseAuthorship(tx, spec, nowMs) }),
    removeService: (tx, service, nowMs) => writeRemoval(tx, service, { admissions, nowMs }),
    rollOutFile(tx, table, id, isChosen, nowMs) {
      // The services belong to other stacks or are not in the release, so they get only its author.
      const { author = "" } = releaseAuthorship(tx, tx.get(table, id)?.spec, nowMs);
      return rollOut(tx, table, id, isChosen, { nowMs, author });
    },
  };
}

// Marks a service as written by `skep deploy`. One of `stack deploy` keeps Swarm's rules for host paths and tags.
function originOf(view: StoreView, spec: ServiceSpec): { isReleased?: true } {
  return activeReleaseOf(view, stackOfSpec(spec))?.isTransient ? {} : { isReleased: true };
}
