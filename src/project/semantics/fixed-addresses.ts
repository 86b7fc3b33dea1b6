import { isIP } from "node:net";
import { child, textOf } from "../load/tree.ts";
import type { ServiceDraft } from "./draft.ts";
import { networksOf } from "./networks.ts";

/**
 * Lets `dns` refer to a service of the project, by its key or by its static `ipv4_address`. Such a list is stored in a
 * label, because Docker clients accept only IP addresses in the API field.
 */
export function rewriteNameServers(draft: ServiceDraft, drafts: readonly ServiceDraft[]): void {
  const servers = (draft.fields.dns ?? []).map(
    (text) => drafts.find((candidate) => fixedAddressesOf(candidate).includes(text))?.name ?? text,
  );
  const serviceNames = servers.filter((text) => isIP(text) === 0);
  if (serviceNames.length === 0 || !draft.shouldApply("dns")) return;
  for (const name of serviceNames) {
    const server = drafts.find((candidate) => candidate.name === name);
    if (server === undefined)
      draft.error(
        "dns",
        `there is no service ${name}; write an IP address, or a service of this project`,
      );
    else if (!overlaysOf(draft).some((key) => overlaysOf(server).includes(key)))
      draft.error(
        "dns",
        `it cannot reach ${name}; give both a common network, and no network_mode`,
      );
  }
  delete draft.fields.dns;
  draft.setOption("dns", servers.join());
}

/** Rejects a static address that a service refers to. Otherwise the decoder only warns that the address is ignored. */
export function checkFixedAddresses(draft: ServiceDraft, drafts: readonly ServiceDraft[]): void {
  for (const address of fixedAddressesOf(draft)) {
    // Compare whole addresses, so that 10.0.0.1 does not match 10.0.0.10.
    const mentionsAddress = (...values: unknown[]) =>
      JSON.stringify(values)
        .split(/[^\d.]+/)
        .includes(address);
    for (const { name, fields } of drafts) {
      const refuse = (remedy: string) =>
        draft.refuse(
          "networks",
          `tasks have no fixed addresses, but ${name} uses ${address}; ${remedy}`,
        );
      if (mentionsAddress(fields.command, fields.entrypoint, fields.environment))
        refuse(`let it use the name ${draft.name}`);
      if (mentionsAddress(fields.extra_hosts))
        refuse(
          `move that name from its extra_hosts to the aliases of ${draft.name} on their network`,
        );
    }
  }
}

function fixedAddressesOf({ fields, service }: ServiceDraft): string[] {
  const networks = child(service.tree, "networks");
  return Object.keys(fields.networks ?? {}).flatMap(
    (key) => textOf(child(child(networks, key), "ipv4_address")) || [],
  );
}

function overlaysOf(draft: ServiceDraft): string[] {
  return ["host", "none"].includes(draft.composeOnly.network_mode ?? "") ? [] : networksOf(draft);
}
