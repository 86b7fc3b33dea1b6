import { hasOwnEncryption } from "../../../../api/syntax/network-settings.ts";
import { buildFilesName } from "../../../../api/syntax/project-files/path-names.ts";
import { failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import type { Network } from "../../../../gen/skep/Network.ts";
import type { NetworkSpec } from "../../../../gen/skep/NetworkSpec.ts";
import type { ReleaseFile } from "../../../../gen/skep/ReleaseFile.ts";
import type { ReleaseNetwork } from "../../../../gen/skep/ReleaseNetwork.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { filesOf, fileTables, withFileIds } from "../../../../manager/common/file-references.ts";
import { tryResolve } from "../../../../manager/common/resolve.ts";
import {
  networkSubject,
  setNetworkEncryption,
} from "../../../../manager/encryption/switch-encryption.ts";
import { isEncrypted } from "../../../../model/networks/encrypted-network.ts";
import { hostNetwork } from "../../../../model/networks/host-network.ts";
import { nameOf, specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { putVersion, restoreVersion } from "../../../secrets/manager/versions.ts";
import { filesOfRoutes } from "../../../sites/model/route-options.ts";
import { type Content, type FileContent, withNetworks } from "./content.ts";
import type { Writes } from "./writes.ts";

export interface PutContext {
  readonly stack: string;
  /** As with Docker, a secret or config of the same name and content is taken over from its owner. */
  readonly adoptsFiles?: boolean;
  readonly writes: Writes;
  readonly nowMs: number;
  /** Returns a stable id per key, so that a dry run uses the same ids as the real write. */
  idOf(key: string): string;
}

/** The networks, secrets and configs ("files") that a release's services use. */
export interface Objects {
  readonly networks: ReleaseNetwork[];
  readonly files: ReleaseFile[];
}

/**
 * Creates missing networks, and makes the release's secret and config versions current. Does not change any service.
 */
export function putObjects(tx: Transaction, content: Content, context: PutContext): Objects {
  const { stack, writes, idOf } = context;
  const networks = new Map<string, ReleaseNetwork>();
  for (const spec of content.networks) {
    const name = specName(spec);
    const existing = tx.byName("network", name);
    const id = existing?.id ?? idOf(`network/${name}`);
    if (existing === undefined) writes.createNetwork(tx, id, spec);
    else encryptIfAsked(tx, existing, spec, stack);
    // As with `stack deploy`, a network that exists keeps all its other settings.
    const storedSpec = existing === undefined ? spec : (tx.get("network", id)?.spec ?? null);
    const getsEncrypted = existing && !isEncrypted(existing) && isEncrypted({ spec: storedSpec });
    networks.set(id, {
      id,
      name,
      spec: stackOfSpec(storedSpec) === stack ? storedSpec : null,
      isNew: !existing,
      ...(getsEncrypted && { getsEncrypted }),
    });
  }
  // Also record the external networks that the services use.
  for (const { target } of content.services.flatMap(({ spec }) => spec?.task?.networks ?? [])) {
    const found = target === hostNetwork ? undefined : tryResolve(tx, "network", target);
    if (found === undefined || networks.has(found.id)) continue;
    const name = nameOf(found);
    networks.set(found.id, { id: found.id, name, spec: null, isNew: false });
  }
  const files = content.files.map((file) => putFile(tx, file, context));
  files.push(...undeclaredStackFiles(tx, content, stack));
  return { networks: [...networks.values()], files };
}

// No release turns encryption off, not even a rollback.
function encryptIfAsked(
  tx: Transaction,
  existing: Network,
  spec: NetworkSpec,
  stack: string,
): void {
  if (!hasOwnEncryption(spec.driver?.options) || hasOwnEncryption(existing.spec?.driver?.options))
    return;
  if (stackOfSpec(existing.spec) === stack) setNetworkEncryption(tx, existing, true);
  else if (!isEncrypted(existing)) {
    const message = `${networkSubject(existing)} is not encrypted, and does not belong to the stack ${stack}; run \`skep network update --encrypted ${spec.annotations?.name}\` first`;
    throw failedPrecondition(message);
  }
}

/** Warns about networks that stay encrypted although the release does not request it. */
export function encryptionWarnings(view: StoreView, { networks }: Content): string[] {
  return networks.flatMap(({ annotations, driver }) => {
    const name = annotations?.name ?? "";
    const stays = hasOwnEncryption(view.byName("network", name)?.spec?.driver?.options);
    return stays && !hasOwnEncryption(driver?.options) ? `network ${name} stays encrypted` : [];
  });
}

// The stack's secrets and configs that the release uses without defining them. The web console declares secrets as
// external because it cannot read their data, but a rollback must still find the versions that were used.
function undeclaredStackFiles(
  view: StoreView,
  { services, files }: Content,
  stack: string,
): ReleaseFile[] {
  const routeFiles = filesOfRoutes(
    services.flatMap(({ spec }) => routesOf(spec?.annotations?.labels)),
  );
  return fileTables.flatMap((table) => {
    const defined = files.flatMap((file) => (file.table === table ? file.name.toLowerCase() : []));
    const used = services.flatMap(({ spec }) => filesOf(spec?.task, table).map(([, name]) => name));
    used.push(...routeFiles.flatMap(({ kind, name }) => (kind === table ? name : [])));
    if (table === "secret") used.push(buildFilesName(stack));
    return [...new Set(used)].flatMap((name) => {
      const current = defined.includes(name.toLowerCase()) ? undefined : view.byName(table, name);
      if (current === undefined || stackOfSpec(current.spec) !== stack) return [];
      return { table, name, id: current.id, outcome: "unchanged", beforeId: "" };
    });
  });
}

/**
 * Resolves the spec's networks, secrets and configs to ids: the release's version if it has one, otherwise the current
 * version. A spec that comes from the store (`isStoredSpec`) keeps its versions of the release's files, because a
 * service that a deploy skipped may use older ones.
 */
export function withObjectIds(
  view: StoreView,
  spec: ServiceSpec,
  { files }: Objects,
  isStoredSpec: boolean,
): ServiceSpec {
  let bound = withNetworks(spec, (target) =>
    target === hostNetwork ? target : (tryResolve(view, "network", target)?.id ?? target),
  );
  for (const table of fileTables) {
    bound = withFileIds(bound, table, ([specId, name]) => {
      const isReleaseFile = (file: ReleaseFile) =>
        file.table === table && file.name.toLowerCase() === name.toLowerCase();
      if (isStoredSpec && files.some(isReleaseFile) && view.get(table, specId)) return specId;
      return files.find(isReleaseFile)?.id ?? view.byName(table, name)?.id ?? specId;
    });
  }
  return bound;
}

/** Throws FAILED_PRECONDITION if a name belongs to an object outside the stack. */
export function checkOwner(
  stack: string,
  noun: string,
  spec: Parameters<typeof stackOfSpec>[0],
): void {
  if (!spec || stackOfSpec(spec) === stack) return;
  const owner = stackOfSpec(spec) === "" ? "no stack" : `the stack ${stackOfSpec(spec)}`;
  const remedy =
    noun === "service" ? "remove it, or rename yours" : "declare it as external, or rename yours";
  const message = `${noun} ${spec.annotations?.name} exists and belongs to ${owner}; ${remedy}`;
  throw failedPrecondition(message);
}

function putFile(tx: Transaction, file: FileContent, context: PutContext): ReleaseFile {
  const { table, name } = file;
  const { stack, nowMs, idOf } = context;
  const current = tx.byName(table, name);
  if (!context.adoptsFiles) checkOwner(stack, table, current?.spec);
  else if (current?.spec && stackOfSpec(current.spec) !== stack && "spec" in file) {
    // Two stacks can pick the same name by accident.
    if (Buffer.compare(current.spec.data, file.spec.data) !== 0)
      throw invalidArgument(
        `${table} ${name} does not belong to stack ${stack}, and has other data; to change that, run "skep ${table} update ${name} FILE"`,
      );
  }
  const result = (id: string, outcome: string): ReleaseFile => {
    const beforeId = outcome === "changed" ? (current?.id ?? "") : "";
    return { table, name, id, outcome, beforeId };
  };
  if ("spec" in file) {
    const newId = () => idOf(`${table}/${name}`);
    const { id, outcome } = putVersion(tx, table, file.spec, { nowMs, newId }, file.sources);
    return result(id, outcome);
  }
  // Ignore a version that a user has removed. If a service needs it, that service's step is rejected later.
  const isChanged =
    tx.get(table, file.id) !== undefined && restoreVersion(tx, table, file.id, nowMs);
  return result(file.id, isChanged ? "changed" : "unchanged");
}
