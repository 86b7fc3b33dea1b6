import { describeFeatures, isFeature } from "./features.ts";

// Stored data names the features that it depends on, and a version refuses names that it does not know. Versions
// before 0.3.0 do not read these names, and must be stopped by other means (decision 0051).

/** Why this version must not use data with these features; undefined if it may. */
export function unsupportedFeaturesReason(names: readonly string[]): string | undefined {
  const unknown = names.filter((name) => !isFeature(name));
  if (unknown.length === 0) return undefined;
  return `depends on ${describeFeatures(unknown)}, which only a newer version of Skep has`;
}
