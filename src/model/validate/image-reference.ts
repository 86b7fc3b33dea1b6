import { referenceFault, referenceLengthMax } from "../../api/syntax/image-reference.ts";
import { invalid } from "../common-checks.ts";

/** Validates the name of an image that nodes are to pull. Throws INVALID_ARGUMENT. */
export function checkImageReference(field: string, reference: string): void {
  if (reference === "") throw invalid(field, "name an image, such as nginx:1.27");
  const fault = /^[0-9a-f]{64}$/.test(reference)
    ? "an image id cannot be pulled by other nodes: give its name"
    : referenceFault(reference);
  if (fault === undefined) return;
  throw invalid(reference.length > referenceLengthMax ? field : `${field} "${reference}"`, fault);
}
