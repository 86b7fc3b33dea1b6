import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import { soundCopyOf } from "../../../../model/volumes/home-state.ts";
import { taskOfSlot, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Pure: the original volume to which a service returns from its duplicate `own`. That happens if the duplicate is
 * still empty, and the constraints now allow the original's node.
 */
export function originalOf(view: StoreView, service: Service, own: Volume): Volume | undefined {
  const others = view.volumesNamed(own.name).filter(({ id }) => id !== own.id);
  if (others.length === 0 || own.users.length > 1 || own.replaced.length > 0) return undefined;
  const isAllowed = ({ home }: Volume) =>
    allows(service.spec?.task, view.get("node", home?.nodeId ?? ""));
  const mount = volumeNamed(taskOfSlot(service, own.users[0]?.slot || 1), own.name);
  // The first writer of a name may just not have begun to write.
  const isFirstWriter = own.id === own.name && mount?.isWritable && isAllowed(own);
  if (mount === undefined || isFirstWriter || contentOf(view, own) !== "empty") return undefined;
  const [original, ...more] = others.filter(
    (other) => isAllowed(other) && contentOf(view, other) === "data",
  );
  return more.length === 0 ? original : undefined;
}

function contentOf(view: StoreView, volume: Volume): "empty" | "data" | "unknown" {
  const copy = soundCopyOf(view, volume);
  if (volume.transfer !== null || copy === undefined) return "unknown";
  return copy.isEmpty ? "empty" : "data";
}
