import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { usableHomeCopyOf } from "../../../../model/volumes/home-state.ts";
import { taskOfSlot, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * A service that cannot run on a volume's node gets a separate volume of the same name, `duplicate`. This returns the
 * original volume to switch back to, if the duplicate is still empty and the constraints now allow the original's node.
 */
export function originalOf(
  view: StoreView,
  service: Service,
  duplicate: Volume,
): Volume | undefined {
  const others = view.volumesNamed(duplicate.name).filter(({ id }) => id !== duplicate.id);
  if (others.length === 0 || duplicate.users.length > 1 || duplicate.replaced.length > 0)
    return undefined;
  const isAllowed = ({ home }: Volume) =>
    constraintsAllow(service.spec?.task, view.get("node", home?.nodeId ?? ""));
  const mount = volumeNamed(taskOfSlot(service, duplicate.users[0]?.slot || 1), duplicate.name);
  // The first volume of a name has that name as its id. Its service may simply not have written anything yet.
  const isFirstWriter =
    duplicate.id === duplicate.name && mount?.isWritable && isAllowed(duplicate);
  if (mount === undefined || isFirstWriter || contentOf(view, duplicate) !== "empty")
    return undefined;
  const [original, ...more] = others.filter(
    (other) => isAllowed(other) && contentOf(view, other) === "data",
  );
  return more.length === 0 ? original : undefined;
}

function contentOf(view: StoreView, volume: Volume): "empty" | "data" | "unknown" {
  const copy = usableHomeCopyOf(view, volume);
  if (volume.transfer !== null || copy === undefined) return "unknown";
  return copy.isEmpty ? "empty" : "data";
}
