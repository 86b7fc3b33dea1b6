import { must } from "../../../base/assert.ts";

/**
 * The features that clients check for, by the version that introduced them. A test compares this with `model/features`.
 */
export const additions = {
  "0.2.0": ["host-commands"],
  "0.3.0": ["file-versions", "one-off-tasks", "volumes"],
  "0.4.0": [
    "build-sessions",
    "chosen-services",
    "compose-meaning",
    "container-options",
    "dns-challenges",
    "heartbeat",
    "json-logs",
    "project-files",
    "restores",
    "stopping-drains",
  ],
  "0.5.0": [
    "expiries",
    "forgetting-backups",
    "history",
    "ignore-traffic",
    "log-search",
    "named-dns",
    "node-checks",
    "variables",
  ],
  "0.6.0": ["env-files", "renewed-volumes"],
  "0.7.0": ["service-inputs", "rollback-options"],
  "0.8.0": ["more-webhooks", "stale-copies"],
} as const;

export type Addition = (typeof additions)[keyof typeof additions][number];

/** The version assumed for a node that reports none. */
export const unreportedVersion = "0.1.0";

/** The version that introduced a feature, for upgrade hints. */
export function firstVersion(addition: Addition): string {
  const row = Object.entries<readonly Addition[]>(additions).find(([, all]) =>
    all.includes(addition),
  );
  return must(row, "the version of an addition")[0];
}

/** Whether `version` is older than the feature. False if there is no Skep version, as with dockerd. */
export function predates(version: string | undefined, addition: Addition): boolean {
  return !!version && version.localeCompare(firstVersion(addition), "en", { numeric: true }) < 0;
}
