import type { Labels } from "./service-labels.ts";

/**
 * Marks the service, secrets and configs that a client creates for one `service run`. They share the label's value.
 * The prefix is not "skep.", because older managers let only administrators set an unknown label of that kind.
 */
export const temporaryLabel = "io.skep.temporary";
export const temporaryRunIn = (labels?: Labels) => labels?.[temporaryLabel];
