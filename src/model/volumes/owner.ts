import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { Problem } from "../../gen/skep/Problem.ts";
import type { Volume } from "../../gen/skep/Volume.ts";

/** The owner if it has declared the volume, or "". Lists, nodes and older records have it only as a label. */
export function declaredOwnerOf({ owner, labels }: Pick<Volume, "owner" | "labels">): string {
  if (!owner) return labels[stackLabel] ?? "";
  return owner.claim === "CLAIM_LABEL" ? owner.stack : "";
}

/** The volume as the subject of a problem or a warning. Use alone gives a stack's deployers no right to see those. */
export function volumeSubject(volume: Volume): Omit<Problem, "id" | "kind" | "text"> {
  const { id, owner } = volume;
  const stack = owner?.claim === "CLAIM_NAME" ? owner.stack : declaredOwnerOf(volume);
  return { object: "volume", objectId: id, name: id, stack };
}
