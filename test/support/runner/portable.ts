import { suiteOf } from "./test-plan.ts";

// Which files `npm test` runs. It installs nothing and needs no root, unlike `make test`, which leaves nothing out.

export interface Machine {
  readonly isRoot: boolean;
  readonly hasProc: boolean;
  hasProgram(name: string): boolean;
}

const portableSuites = ["unit", "contract", "simulation"];

/** These give files to other users, or mount something. */
const asRoot = [
  "contract/build",
  "contract/daemon/full-task-store",
  "contract/damaged-files",
  "contract/deploy-keys",
  "contract/image/build-files/",
  "contract/image/damaged-layers",
  "contract/image/registry-manners",
  "contract/restic",
  "unit/fuzz",
  "unit/image/image-store",
  "unit/image/outlines",
  "unit/image/peers",
  "unit/image/refused-layers",
  "unit/image/unpack",
  "unit/worker/make-container",
  "unit/platform/worker/volumes/changed-options",
];

/** The starts of the paths in test/ that need "root", Linux's "/proc", or a program. */
export const needs: Readonly<Record<string, readonly string[]>> = {
  root: asRoot,
  "/proc": [
    ...asRoot,
    "contract/base/freed-memory",
    "contract/base/open-in-root",
    "contract/log-collection",
    "contract/rpc/rpc",
    "contract/volumes/",
    "unit/base/young-garbage",
    "unit/daemon/needed-ports",
    "unit/runtime/log-reader",
    "unit/runtime/record-exit",
    "unit/worker/containers/file-listings",
    "unit/platform/worker/volumes/compare-folders",
    "unit/worker/volumes/volumes",
  ],
  openssl: [
    "contract/ca/rotation-chains",
    "contract/raft-over-grpc",
    "contract/raft-transport",
    "contract/rpc/rpc",
    "unit/ca/certificates",
    "unit/ca/signer",
    "unit/rpc/exchange",
    "unit/rpc/held-links",
    "unit/rpc/recheck",
    "unit/rpc/request-limits",
  ],
  restic: ["contract/restic"],
  "dpkg-deb": ["contract/make-package"],
};

/** Pure: what the machine lacks to run a file, if anything. `path` is relative to dist/test. */
export function lackOf(path: string, machine: Machine): string | undefined {
  if (!portableSuites.includes(suiteOf(path).name)) return "what the targets of make set up";
  const has = (need: string): boolean =>
    ({ root: machine.isRoot, "/proc": machine.hasProc })[need] ?? machine.hasProgram(need);
  return Object.keys(needs).find(
    (need) => needs[need]?.some((start) => path.startsWith(start)) && !has(need),
  );
}
