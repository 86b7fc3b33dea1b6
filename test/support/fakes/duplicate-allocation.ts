import { bigIntToIp } from "../../../src/base/cidr.ts";
import { numberToIp } from "../../../src/base/ip.ts";
import { allocationsIn } from "../../../src/manager/allocator/allocations.ts";
import type { StoreView } from "../../../src/store/store-view.ts";

/** Finds a network address or a published port that two objects have, and returns undefined if there is none. */
export function findDuplicateAllocation(view: StoreView): string | undefined {
  const owners = new Map<string, string>();
  for (const table of ["node", "service", "task"] as const) {
    for (const { id } of view.all(table)) {
      for (const allocation of allocationsIn(view, table, id)) {
        const what =
          allocation.kind === "port"
            ? `port ${allocation.value}/${allocation.protocol}`
            : `address ${typeof allocation.value === "number" ? numberToIp(allocation.value) : bigIntToIp(allocation.value, 6)} of network ${allocation.networkId}`;
        const other = owners.get(what);
        if (other !== undefined) return `${what} is allocated to ${other} and to ${table} ${id}`;
        owners.set(what, `${table} ${id}`);
      }
    }
  }
  return undefined;
}
