import { describeOutcomes, type Way } from "../../test/support/partitions/clients.ts";
import { graceMs, type Result } from "./measure.ts";
import type { Row } from "./rows.ts";

const columns: Readonly<Record<string, readonly Way[]>> = {
  "names, host ports": ["name", "host port"],
  "VIPs, mesh": ["VIP", "mesh"],
  routes: ["route", "web"],
};

export const heading = [
  `Failed requests of all, and in brackets those sent over ${graceMs / 1_000} s after the fault began.\n`,
  `| fault | product | ${Object.keys(columns).join(" | ")} | tasks stopped | named after |`,
  `|${" --- |".repeat(Object.keys(columns).length + 4)}`,
].join("\n");

/** The figures of one product for one row of the table. */
export function cellsOf(row: Row, result: Result): string {
  const requests = Object.values(columns).map((ways) => {
    const sent = result.counted.filter(({ way }) => ways.includes(way));
    const failed = result.failed.filter(({ way }) => ways.includes(way));
    const late = failed.filter(({ sentMs }) => sentMs > result.startMs + graceMs);
    return sent.length === 0 ? "–" : `${failed.length} of ${sent.length} (${late.length})`;
  });
  const stopped = `${result.stopped.length}${result.isJobRepeated ? ", job started again" : ""}`;
  const named = result.named ? `${Math.round(result.named.afterMs / 1_000)} s` : "not named";
  const cells = [...requests, stopped, row.named === undefined ? "–" : named].join(" | ");
  return isDisturbed(result) ? `${cells} (disturbed: run this row alone)` : cells;
}

// No fault lies between a client and the host port of a running task, so a failure there points to a starved machine.
function isDisturbed({ failed, stopped }: Result): boolean {
  return failed.some(
    ({ way, service, entry }) =>
      way === "host port" &&
      !stopped.some((task) => task.service === service && task.node === entry),
  );
}

/** What is behind the figures. */
export function detailsOf({ failed, excused, stopped, named, startMs }: Result): string[] {
  return [
    ...describeOutcomes(failed, startMs).map((line) => `failed: ${line}`),
    ...describeOutcomes(excused, startMs).map((line) => `not owed: ${line}`),
    ...stopped.map(({ service, node }) => `stopped: ${service} on h${node}`),
    ...(named === undefined ? [] : [`status: ${named.text}`]),
  ];
}
