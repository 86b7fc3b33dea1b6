/** The label of a service whose requests the proxies log. It is "true" or "false". */
export const accessLogLabel = "skep.access-log";

export function hasAccessLog(labels: Readonly<Record<string, string>> | undefined): boolean {
  return labels?.[accessLogLabel] === "true";
}
