import {
  type NamedEndpoint,
  type NamedNetwork,
  type NamedService,
  NameIndex,
  type NameSources,
} from "../../../src/dns/name-index.ts";
import { makeZone, type Zone, type ZoneOwner } from "../../../src/dns/zone.ts";

/** The input for a zone, as plain lists. */
export interface ZoneInput extends ZoneOwner {
  readonly networks: readonly NamedNetwork[];
  readonly endpoints: readonly NamedEndpoint[];
  readonly services: readonly NamedService[];
}

export function buildZone(input: ZoneInput): Zone {
  const names = new NameIndex();
  names.update(nameSources(input));
  return makeZone(input, names);
}

export function nameSources(input: ZoneInput): NameSources {
  return {
    network: new Map(input.networks.map((network) => [network.id, network])),
    endpoint: new Map(
      input.endpoints.map((endpoint, index) => [`${endpoint.networkId}/${index}`, endpoint]),
    ),
    service: new Map(input.services.map((service) => [service.id, service])),
  };
}
