import { cloudMetadataLabel } from "../model/networks/cloud-metadata.ts";
import type { HostProblem } from "../network/firewall/describe-refusal.ts";

/** Names the services that have kept their access to the metadata service. That harms nothing outside a cloud. */
export function metadataNotes(services: readonly string[] = []): HostProblem[] {
  if (services.length === 0) return [];
  return [
    {
      problem: `these services can still reach a cloud's metadata service: ${services.join(", ")}`,
      effect: "On a cloud host, they can read its credentials and its user data.",
      remedy: `add the label ${cloudMetadataLabel}=false to each in its compose file, or true if it needs the access; without a file: skep service update --container-label-add ${cloudMetadataLabel}=false SERVICE`,
    },
  ];
}
