import { needsRoot } from "./requirements.ts";
import { isListed, partOf, suiteOf } from "./suites.ts";

// Which files each command runs. Only their names decide, so that a passed run always means the same.

export type Tier = "fast" | "smoke" | "ci" | "full" | "arm64";

/** The tiers of `npm test`, and of the targets of make with these names. */
const tiersByCommand = new Map<string, readonly Tier[]>([
  ["fast", ["fast"]],
  ["test", ["fast", "smoke"]],
  ["test-ci", ["fast", "smoke", "ci"]],
  ["test-full", ["ci", "full"]],
]);

/** Unit and contract tests that take more than about five seconds. Like those that need root, they are left to CI. */
export const slowFiles = [
  "contract/acme",
  "contract/acme-dns",
  "contract/history/record",
  "contract/log-collection",
  "contract/raft-transport",
  "unit/cli/env",
  "unit/daemon/dockerd-options", // It is fast, but `make test` does not install dockerd.
  "unit/platform/deploys/manager/releases/leader-changes",
  "unit/platform/deploys/manager/releases/transient-generated",
  "unit/raft/storage/level-log",
  "unit/rest/access/team-generated",
];

/** They may use only the group "test" of scripts/install-deps. */
export const smokeFiles = [
  "integration/membership/cluster",
  "integration/services/readme",
  "integration/services/update-leader-lost",
  "simulation/one-seed",
];

/** Every area of test/integration must be here, and so must the previous release. */
export const ciFiles = [
  "app/tutorial",
  "integration/access/access-roles",
  "integration/backups/volume-backups",
  "integration/builds/build-in-swarm",
  "integration/clients/docker-cli",
  "integration/consensus/failover",
  "integration/console/console",
  "integration/containers/runtime",
  "integration/deploys/deploy",
  "integration/deploys/rollbacks",
  "integration/deploys/secrets-and-runs",
  "integration/deploys/stack",
  "integration/hosts/machine-shutdown",
  "integration/hosts/unhandled-rejections",
  "integration/images/registries",
  "integration/membership/roles",
  "integration/monitoring/alerts",
  "integration/monitoring/metrics",
  "integration/networks/dns",
  "integration/networks/encryption",
  "integration/routes/routes",
  "integration/services/autoscale",
  "integration/services/names-and-updates",
  "integration/services/rolling-update",
  "integration/services/service-exec",
  "integration/services/service-logs",
  "integration/services/service-options",
  "integration/upgrades/leader-last",
  "integration/upgrades/previous-release",
  "integration/upgrades/previous-script",
  "integration/volumes/volume-move",
  "simulation/cluster-sim",
  "simulation/orchestration",
  "simulation/raft-sim",
];

export function tierOf(file: string): Tier {
  if (smokeFiles.includes(file)) return "smoke";
  switch (suiteOf(file).name) {
    case "unit":
    case "contract":
      return isListed(file, slowFiles) || needsRoot(file) ? "ci" : "fast";
    case "arm64":
      return "arm64";
    default:
      return ciFiles.includes(file) ? "ci" : "full";
  }
}

/** The files of the named commands, parts and suites. A part has all files of its folder, in whichever tier. */
export function selectFiles(files: readonly string[], names: readonly string[]): string[] {
  const parts = [...new Set(files.flatMap(foldersOf))].sort((a, b) => a.localeCompare(b));
  const unknown = names.find((name) => !tiersByCommand.has(name) && !parts.includes(name));
  if (unknown !== undefined || names.length === 0)
    throw new Error(`the tests have no part "${unknown ?? ""}"; choose from ${parts.join(", ")}`);
  const tiers = names.flatMap((name) => tiersByCommand.get(name) ?? []);
  return files.filter(
    (file) =>
      tiers.includes(tierOf(file)) || foldersOf(file).some((folder) => names.includes(folder)),
  );
}

function foldersOf(file: string): string[] {
  return [suiteOf(file).name, partOf(file)];
}
