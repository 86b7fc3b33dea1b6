import { findingName } from "../../../api/syntax/findings.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { planImageChange } from "../../../manager/orchestrator/served-images/kept-image.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { allowsAnyImage, shortImage } from "../../../model/specs/served-images.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { shortNameOf } from "../../storage/manager/handover/edit.ts";
import type { Finding } from "./finding.ts";

/**
 * Finds the services that a write would return to an image which a newer one has followed on the same files. `view` must
 * not contain the new specs yet. To give one application an image is the purpose of an update that is no deploy.
 */
export function downgradeFindings(
  view: StoreView,
  requested: readonly ServiceSpec[],
  { nowMs, isDeploy }: { readonly nowMs: number; readonly isDeploy: boolean },
): Finding[] {
  return requested.flatMap((spec): Finding | [] => {
    const name = specName(spec);
    const service = view.byName("service", name);
    const change = allowsAnyImage(spec) ? undefined : planImageChange(view, service, spec, nowMs);
    if (!change?.isDowngrade) return [];
    const { image, isDatabase } = change.last;
    if (service && !isDeploy && !isDatabase) return [];
    const older = shortImage(spec.task?.container?.image);
    const label = isDatabase
      ? ""
      : "; or, if all its versions can read the files, add the label skep.database=false";
    return {
      kind: "downgrade",
      name: findingName("downgrade", shortNameOf(spec)),
      stack: stackOfSpec(spec),
      service: service ? name : "",
      text: `service ${name} would go back to the image ${older}, on files that ${shortImage(image)} may have converted`,
      advice: `to keep the newer image, name ${image}${label}`,
    };
  });
}
