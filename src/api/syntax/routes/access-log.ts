import type { Labels } from "../service-labels.ts";

/** The label of a service whose requests the proxies log. It is "true" or "false". */
export const accessLogLabel = "skep.access-log";
export const accessLogIn = (labels?: Labels) => labels?.[accessLogLabel] ?? "false";

export function hasAccessLog(labels: Labels | undefined): boolean {
  return accessLogIn(labels) === "true";
}
