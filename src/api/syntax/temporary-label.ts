import type { Labels } from "./service-labels.ts";

/**
 * Marks the service, secrets and configs that a client creates for one `service run`. They share the label's value.
 */
export const temporaryLabel = "io.skep.temporary";
export const temporaryRunIn = (labels?: Labels) => labels?.[temporaryLabel];
