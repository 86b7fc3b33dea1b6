import { describeStorage } from "../../../../api/syntax/storage-path.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import { isDatabaseMount } from "../../../../model/database.ts";
import { pathKindOn } from "../../../../model/host-paths/binds.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { areAlike, areTwins, nameOf, shortNameOf, type Use } from "./edit.ts";

const overrideLabel = "skep.second-writer";

/**
 * Pure: throws FAILED_PRECONDITION if `use` would start a database server on the files of one that another stack runs.
 * The lock file of such a server has a process id, which means nothing in another container.
 */
export function checkSecondServer(view: StoreView, use: Use, others: readonly Use[]): void {
  if (
    !isDatabaseMount(use.spec, use.mount) ||
    use.spec.annotations?.labels[overrideLabel] === "true"
  )
    return;
  const first = others.find(
    (other) =>
      other.path === use.path &&
      isSameServer(use, other) &&
      [use, other].every(({ spec }) => spec.replicated?.replicas !== 0) &&
      !view.byName("service", nameOf(other.spec))?.stopped &&
      mayMeet(view, use, other),
  );
  if (first === undefined) return;
  throw failedPrecondition(
    `service ${nameOf(use.spec)} would start a second database server in ${describeStorage(use.path)}, and corrupt the data of service ${nameOf(first.spec)}; put \${COMPOSE_PROJECT_NAME} into this copy's name for it, or if it only reads, mount it read-only; to start it anyway, give it ${overrideLabel}=true under deploy.labels`,
  );
}

// A tool for backups may have the server's image, but has another name and another command.
function isSameServer(a: Use, b: Use): boolean {
  return areTwins(a, b) || (areAlike(a, b) && shortNameOf(a.spec) === shortNameOf(b.spec));
}

// On different nodes, one name or path has different data, unless it lies on a file server.
function mayMeet(view: StoreView, a: Use, b: Use): boolean {
  const nodes = [...view.all("node")].filter((node) => allows(a.spec.task, node));
  const isRemote = /^(nfs|cifs)/.test(a.mount.volume?.driverOptions["type"] ?? "");
  return nodes.some(
    (node) =>
      isRemote || allows(b.spec.task, node) || pathKindOn(node, a.mount.source) === "PATH_SHARED",
  );
}
