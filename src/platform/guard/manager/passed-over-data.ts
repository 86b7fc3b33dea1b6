import { findingName } from "../../../api/syntax/findings.ts";
import { describeStorage } from "../../../api/syntax/storage-path.ts";
import { lastOfEach } from "../../../base/lists.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { replacedVolumesIn } from "../../../model/managed/replaced-volumes.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { nodeListText } from "../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { volumesLeftInDocker } from "../../adoption/manager/docker-warnings.ts";
import { shortNameOf } from "../../storage/manager/handover/edit.ts";
import type { Finding } from "./finding.ts";

type Harm = Pick<Finding, "text" | "advice">;

/** A rollback is the way back from an edit of the mounts, unless the data that it returns to is out of date. */
export function rollbackDataFindings(
  view: StoreView,
  requested: readonly ServiceSpec[],
): Finding[] {
  return requested.flatMap((spec): Finding | [] => {
    const harms = outdatedVolumes(view, spec);
    if (harms.length === 0) return [];
    return {
      kind: "data",
      name: findingName("data", shortNameOf(spec)),
      stack: stackOfSpec(spec),
      service: specName(spec),
      text: `service ${specName(spec)} ${harms.map(({ text }) => text).join(", and ")}`,
      advice: harms.map(({ advice }) => advice).join("; "),
    };
  });
}

/** The anonymous volumes to which the service would return, although it has since written to a mount at their paths. */
export function outdatedVolumes(view: StoreView, spec: ServiceSpec): Harm[] {
  const service = view.byName("service", specName(spec));
  const replaced = service ? replacedVolumesIn(view, service, spec) : [];
  return lastOfEach(replaced, ({ mount }) => mount.target).map(({ name, mount }) => ({
    text: `would return to volume ${name}, which lacks what it has written to ${describeStorage(mount.source)}`,
    advice: `to keep that data, deploy the version that you want with the mount at ${mount.target}`,
  }));
}

/** The volumes that the service would begin to use empty, although Docker has data under their names. */
export function unadoptedVolumes(view: StoreView, spec: ServiceSpec): Harm[] {
  const [nodes, stored] = [[...view.all("node")], view.byName("service", specName(spec))];
  const known = stored ? volumesLeftInDocker(nodes, stored).map(({ name }) => name) : [];
  return volumesLeftInDocker(nodes, { id: stored?.id ?? "", spec })
    .filter(({ name }) => !known.includes(name))
    .map(({ name, hosts }) => ({
      text: `would get an empty volume ${name}, though Docker has one of that name with data on ${nodeListText(hosts)}`,
      advice: `to copy the data, run "skep adopt ${stackOfSpec(spec) || "PROJECT"}"`,
    }));
}
