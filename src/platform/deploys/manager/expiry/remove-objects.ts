import { isClusterError } from "../../../../base/errors.ts";
import { byText } from "../../../../base/lists.ts";
import type { ObjectRemoval } from "../../../../gen/skep/ObjectRemoval.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { servicesOfStack } from "./admit.ts";

/** More removals might not fit into one Raft log entry. The rest is left to the next request. */
const removalsMax = 100;

/** Removals equivalent to individual API requests. Each throws before writing if the object is in use. */
export interface Removals {
  service(tx: Transaction, id: string, nowMs: number): void;
  network(tx: Transaction, id: string): void;
  file(tx: Transaction, table: FileTable, id: string, nowMs: number): void;
}

/** Removes a stack's objects. One that cannot be removed is reported, and does not keep the others. */
export function removeObjects(
  tx: Transaction,
  stack: string,
  remove: Removals,
  nowMs: number,
): ObjectRemoval[] {
  const results: ObjectRemoval[] = [];
  let removed = 0;
  for (const { kind, name, change } of removalsOf(tx, stack, remove, nowMs)) {
    if (removed === removalsMax) break;
    try {
      change(tx);
      removed += 1;
      results.push({ kind, name, error: "", isInUse: false });
    } catch (error) {
      if (!isClusterError(error)) throw error;
      results.push({
        kind,
        name,
        error: error.message,
        isInUse: error.details["reason"] === "in-use",
      });
    }
  }
  return results;
}

/** The removal of each object of a stack. Services come first, because they use the others. */
export function removalsOf(view: StoreView, stack: string, remove: Removals, nowMs: number) {
  const objects = [
    ["service", servicesOfStack(view, stack)],
    ["secret", [...view.all("secret")].filter(({ superseded }) => !superseded)],
    ["config", [...view.all("config")].filter(({ superseded }) => !superseded)],
    ["network", [...view.all("network")].filter(({ pendingDelete }) => !pendingDelete)],
  ] as const;
  return objects.flatMap(([kind, all]) =>
    all
      .filter(({ spec }) => stackOfSpec(spec) === stack)
      .map((object) => ({
        kind,
        name: nameOf(object),
        change(tx: Transaction): void {
          if (kind === "service") remove.service(tx, object.id, nowMs);
          else if (kind === "network") remove.network(tx, object.id);
          else remove.file(tx, kind, object.id, nowMs);
        },
      }))
      .sort((a, b) => byText(a.name, b.name)),
  );
}
