import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";

interface FeatureRow {
  /** What messages call the feature. */
  readonly title: string;
  /** The first version that has it. */
  readonly since: string;
}

/** Everything that some released version lacks. Nodes report the keys and files contain them, so they never change. */
export const features = {
  encryption: { title: "encrypted networks", since: "0.2.0" },
  ipv6: { title: "IPv6 networks", since: "0.2.0" },
  autoscaling: { title: "autoscaling", since: "0.2.0" },
  volumes: { title: "volumes that stay with their tasks", since: "0.3.0" },
  backups: { title: "backups to a repository", since: "0.3.0" },
} as const satisfies Record<string, FeatureRow>;

export type Feature = keyof typeof features;

/** The features of this version. */
export const featureNames: readonly Feature[] = Object.keys(features).filter(isFeature);

export function isFeature(name: string): name is Feature {
  return Object.hasOwn(features, name);
}

/** Whether the node's version has the feature. Version 0.2.0 reports no features, but unlike 0.1.0 a WireGuard port. */
export function hasFeature(description: NodeDescription | null, feature: Feature): boolean {
  if (description === null) return false;
  if (description.features.length > 0) return description.features.includes(feature);
  return features[feature].since === "0.2.0" && Boolean(description.wireguardPort);
}
