import { isListed } from "./suites.ts";

// What unit and contract tests need beyond Node. The lists name files and folders.

export interface Machine {
  readonly hasProc: boolean;
  hasProgram(name: string): boolean;
}

/** These give files to other users, or mount something. */
export const rootFiles = [
  "contract/build-reads",
  "contract/build-session",
  "contract/buildkit",
  "contract/daemon/full-task-store",
  "contract/damaged-files",
  "contract/deploy-keys",
  "contract/hidden-programs",
  "contract/image/build-files",
  "contract/image/damaged-layers",
  "contract/image/registry-manners",
  "contract/restic",
  "contract/restic-damage",
  "contract/sandbox-removal",
  "contract/volumes/commands",
  "unit/fuzz",
  "unit/image/image-store",
  "unit/image/outlines",
  "unit/image/peers",
  "unit/image/refused-layers",
  "unit/image/unpack",
  "unit/worker/make-container",
  "unit/platform/storage/worker/changed-options",
  "unit/worker/volumes/volumes",
];

/**
 * The fast files that need Linux's "/proc", or a program outside the group "essential" of scripts/install-deps. The
 * program must be in its group "test".
 */
export const requirements: Readonly<Record<string, readonly string[]>> = {
  "/proc": [
    "contract/base/freed-memory",
    "contract/base/open-in-root",
    "contract/log-feed",
    "contract/log-search",
    "contract/rpc/rpc",
    "contract/volumes",
    "unit/base/young-garbage",
    "unit/daemon/needed-ports",
    "unit/platform/wiring/worker/durability",
    "unit/runtime/log-files",
    "unit/runtime/log-reader",
    "unit/runtime/record-exit",
    "unit/worker/containers/archive-write",
    "unit/worker/containers/file-listings",
    "unit/platform/backups/worker/compare-folders",
    "unit/platform/backups/worker/upload",
  ],
  openssl: [
    "contract/ca/api-ca",
    "contract/ca/rotation-chains",
    "contract/raft-over-grpc",
    "contract/rpc/relay",
    "contract/rpc/rpc",
    "unit/ca/certificates",
    "unit/ca/signer",
    "unit/rpc/discovery-exchange",
    "unit/rpc/exchange",
    "unit/rpc/held-links",
    "unit/rpc/recheck",
    "unit/rpc/request-limits",
  ],
  git: ["unit/project/folders/plan-folders", "unit/project/git-knowledge"],
  ss: ["unit/daemon/needed-ports"],
  "dpkg-deb": ["contract/make-package"],
};

export function needsRoot(file: string): boolean {
  return isListed(file, rootFiles);
}

/** The programs that are declared for a fast file. */
export function requiredPrograms(file: string): string[] {
  return requirementsOf(file).filter((name) => name !== "/proc");
}

/** Pure: what the machine lacks to run a fast file, if anything. */
export function missingRequirement(file: string, machine: Machine): string | undefined {
  const has = (name: string) => (name === "/proc" ? machine.hasProc : machine.hasProgram(name));
  return requirementsOf(file).find((name) => !has(name));
}

function requirementsOf(file: string): string[] {
  return Object.entries(requirements).flatMap(([name, files]) =>
    isListed(file, files) ? name : [],
  );
}
