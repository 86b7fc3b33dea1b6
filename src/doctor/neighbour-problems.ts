import type { HostProblem } from "../network/firewall/describe-refusal.ts";
import { type NeighbourTable, neighbourLimits } from "../network/kernel/neighbour-limits.ts";

/** Pure: that the table is too small for what this host does. A low limit alone harms no small host. */
export function neighbourProblems(table: NeighbourTable): HostProblem[] {
  const { family, entries, entriesMax, hasOverflowed } = table;
  const isLow = entriesMax < neighbourLimits.gc_thresh3;
  if (entries < 0.75 * entriesMax && !(isLow && hasOverflowed)) return [];
  const wanted = Math.max(neighbourLimits.gc_thresh3, 2 * entriesMax);
  const setting = `net.${family}.neigh.default.gc_thresh`;
  return [
    {
      problem: `the kernel's neighbour table is too small (${setting}3 is ${entriesMax})`,
      effect: "While it is full, containers cannot connect to further ones.",
      remedy: `on the machine itself, outside any container: sysctl -w ${setting}2=${wanted / 2} ${setting}3=${wanted}, and add both to /etc/sysctl.d`,
    },
  ];
}
