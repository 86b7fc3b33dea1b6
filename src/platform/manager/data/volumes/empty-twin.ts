import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Pure: the volume that a service gets in place of `own`. Constraints may once have given it a separate volume of the
 * same name. If that has stayed empty, it is no reason to keep the service from the data.
 */
export function originalOf(view: StoreView, service: Service, own: Volume): Volume | undefined {
  const others = view.volumesNamed(own.name).filter(({ id }) => id !== own.id);
  if (others.length === 0 || own.users.length > 1 || own.replaced.length > 0) return undefined;
  const isAllowed = ({ home }: Volume) =>
    allows(service.spec?.task, view.get("node", home?.nodeId ?? ""));
  const mount = namedVolumesOf(taskOfSlot(service, own.users[0]?.slot || 1)).find(
    ({ name }) => name === own.name,
  );
  // The first writer of a name may just not have begun to write.
  const isFirstWriter = own.id === own.name && mount?.isWritable && isAllowed(own);
  if (mount === undefined || isFirstWriter || contentOf(view, own) !== "empty") return undefined;
  const [original, ...more] = others.filter(
    (one) => isAllowed(one) && contentOf(view, one) === "data",
  );
  return more.length === 0 ? original : undefined;
}

function contentOf(
  view: StoreView,
  { name, home, transfer }: Volume,
): "empty" | "data" | "unknown" {
  const state = home && homeStateOf(view, name, home);
  if (transfer !== null || state?.kind !== "ready" || state.copy === undefined) return "unknown";
  return state.copy.isEmpty ? "empty" : "data";
}
