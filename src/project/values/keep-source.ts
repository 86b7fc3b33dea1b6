import { keepSourceIn, keepSourceLabel } from "../../api/syntax/service-labels.ts";
import type { PortJson } from "../../api/wire/service.ts";
import type { PortRequest } from "./ports.ts";

/**
 * Pure: the labels of a service after ports were added and removed. A label lists the ports that keep the client's
 * address, because Docker's API has no field for that.
 */
export function withKeepSource(
  labels: Readonly<Record<string, string>>,
  requests: readonly PortRequest[],
  removed: readonly PortJson[] = [],
): Record<string, string> {
  const { [keepSourceLabel]: _, ...others } = labels;
  const kept = new Set(keepSourceIn(labels).map((text) => text.trim().replace(/\/tcp$/, "")));
  for (const port of removed) kept.delete(keyOf(port));
  for (const { port, source } of requests) {
    if (source === "keep" && port.PublishMode !== "host") kept.add(keyOf(port));
    if (source === "hide") kept.delete(keyOf(port));
  }
  return kept.size === 0 ? others : { ...others, [keepSourceLabel]: [...kept].join(",") };
}

function keyOf({ PublishedPort = 0, Protocol = "tcp" }: PortJson): string {
  return Protocol === "tcp" ? String(PublishedPort) : `${PublishedPort}/${Protocol}`;
}
