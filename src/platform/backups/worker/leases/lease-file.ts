import { readFile } from "node:fs/promises";
import { replaceWithoutFsync } from "../../../../base/atomic-file.ts";
import type { HeldLease } from "./lease-rules.ts";
import type { LeaseStore } from "./node-leases.ts";

interface LeaseFile {
  readonly bootId?: string | undefined;
  readonly leases: readonly HeldLease[];
}

/**
 * Stores the leases without fsync. A power cut may lose the file, which is safe: after a reboot, tasks start only with a
 * leader's commands, and those say whether they need a lease.
 */
export function leaseFile(path: string, bootId: () => string | undefined): LeaseStore {
  return {
    async load() {
      const file = await readFile(path, "utf8")
        .then((text) => JSON.parse(text) as LeaseFile | null)
        .catch(() => null);
      const leases = Array.isArray(file?.leases) ? file.leases : [];
      return { leases, isSameBoot: file?.bootId === bootId() };
    },
    save: (leases) =>
      replaceWithoutFsync(path, JSON.stringify({ bootId: bootId(), leases } satisfies LeaseFile)),
  };
}
