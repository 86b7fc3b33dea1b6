import type { ContainerLink } from "../model/containers/container-link.ts";
import type { Zone } from "./zone.ts";

/** A zone in which the alias of each link resolves like the name of the linked container. */
export function withLinks(zone: Zone, links: readonly ContainerLink[] = []): Zone {
  if (links.length === 0) return zone;
  const names = new Map(links.map(({ alias, name }) => [alias.toLowerCase(), name.toLowerCase()]));
  return {
    ...zone,
    lookup: (name) => zone.lookup(names.get(name) ?? name) ?? zone.lookup(name),
    isChosenName: (name) => names.has(name) || zone.isChosenName(name),
  };
}
