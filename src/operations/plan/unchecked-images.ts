import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import { type OperationSession, warning } from "../session.ts";

/**
 * Call before reporting "no changes". If a registry could not be asked for newer images, warns and returns true. Throws
 * instead if such an image was resolved to a digest before; images that never resolved only warn.
 */
export function reportUncheckedImages(
  session: OperationSession,
  { uncheckedImages: images = [], services }: StackPlan,
): boolean {
  if (images.length === 0) return false;
  const text = `the files are as deployed, but it is not known whether the registry has a newer ${images.join(" or ")}: try again when it answers, or keep the present images with --resolve-image changed`;
  const wasResolved = services.some(
    ({ spec }) =>
      images.includes(spec.Labels[imageLabel] ?? "") &&
      spec.TaskTemplate.ContainerSpec?.Image?.includes("@"),
  );
  if (wasResolved) throw new Error(text);
  session.emit(warning(text));
  return true;
}
