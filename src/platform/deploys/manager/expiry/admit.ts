import { createdWithoutExpiry } from "../../../../api/syntax/lifetime.ts";
import { failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { StackExpiry } from "../../../../gen/skep/StackExpiry.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import { activeReleaseOf, stackOfSpec } from "../../../../model/releases.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { recordExternalVolumes } from "./external-volumes.ts";
import { borrowedVolumes, earlierVolumes } from "./own-volumes.ts";

/** How many routed hosts are remembered for cleanup. The certificates of older ones remain until they expire. */
const hostsMax = 1_000;

/**
 * Updates a stack's expiry (its scheduled automatic removal) for a deploy, and returns warnings. A `lifetimeMs` of 0
 * removes the expiry, and undefined leaves it unchanged. Throws FAILED_PRECONDITION.
 */
export function admitExpiry(
  tx: Transaction,
  { stack, lifetimeMs }: Pick<CreateReleaseRequest, "stack" | "lifetimeMs">,
  specs: readonly ServiceSpec[],
): string[] {
  checkNotEnding(tx, stack);
  recordExternalVolumes(tx, stack, specs, { haveRun: false });
  if (lifetimeMs === undefined) admitNewService(tx, stack);
  const stored = tx.get("expiry", stack);
  if (!lifetimeMs) {
    if (stored === undefined) return [];
    if (lifetimeMs === 0) {
      tx.remove("expiry", stack);
      return [];
    }
    tx.update("expiry", withSpecs(tx, stored, specs));
    return [
      `stack ${stack} still expires with its volumes, and \`skep stack ls\` says when; a deploy with \`--expires never\` keeps it`,
    ];
  }
  if (stored === undefined && servicesOfStack(tx, stack).length > 0)
    throw failedPrecondition(createdWithoutExpiry(stack));
  // `keptVolumes` survive the stack's removal. Clearing `at` makes the leader compute a new deadline.
  const before = stored ?? { ...newExpiry(stack), keptVolumes: earlierVolumes(tx, stack) };
  const expiry = withSpecs(tx, { ...before, lifetimeMs, at: null }, specs);
  put(tx, expiry);
  return [
    ...expiry.keptVolumes
      .filter((name) => !stored?.keptVolumes.includes(name))
      .map((name) => `volume ${name} exists already, so it stays when stack ${stack} expires`),
    ...(stored === undefined ? backupWarnings(specs) : []),
  ];
}

/** Called when a service is created without an expiry. If it recreates an empty stack, drops the old stack's expiry. */
export function admitNewService(tx: Transaction, stack: string): void {
  checkNotEnding(tx, stack);
  if (tx.get("expiry", stack) === undefined || servicesOfStack(tx, stack).length > 0) return;
  if (!activeReleaseOf(tx, stack)) tx.remove("expiry", stack);
}

/** Called before a service is removed. Records which volumes are external, for a later `stack rm --volumes`. */
export function admitRemoval(tx: Transaction, stack: string): void {
  const specs = tx
    .servicesWith("storage")
    .flatMap(({ spec, pendingDelete }) =>
      spec && !pendingDelete && stackOfSpec(spec) === stack ? spec : [],
    );
  recordExternalVolumes(tx, stack, specs, { haveRun: true });
}

/** Begins `stack rm --volumes`. */
export function requestStackRemoval(tx: Transaction, stack: string): void {
  if (stack === "") throw invalidArgument("the stack needs a name");
  put(tx, { ...(tx.get("expiry", stack) ?? newExpiry(stack)), isEnding: true });
}

/** Adds the specs' routed hosts and foreign volumes to the expiry, because cleanup runs after the specs are gone. */
export function withSpecs(
  view: StoreView,
  expiry: StackExpiry,
  specs: readonly ServiceSpec[],
): StackExpiry {
  const hosts = specs.flatMap((spec) => routesOf(spec.annotations?.labels)).map(({ host }) => host);
  return {
    ...expiry,
    keptVolumes: [...new Set([...expiry.keptVolumes, ...borrowedVolumes(view, expiry.id, specs)])],
    hosts: [...new Set([...hosts, ...expiry.hosts])].slice(0, hostsMax),
  };
}

/** The stack's services, excluding those being removed. */
export function servicesOfStack(view: StoreView, stack: string): Service[] {
  return [...view.all("service")].filter(
    ({ spec, pendingDelete }) => !pendingDelete && stackOfSpec(spec) === stack,
  );
}

function newExpiry(stack: string): StackExpiry {
  return completeObject("expiry", { id: stack });
}

function put(tx: Transaction, expiry: StackExpiry): void {
  if (tx.get("expiry", expiry.id) === undefined) tx.create("expiry", expiry);
  else tx.update("expiry", expiry);
}

function checkNotEnding(view: StoreView, stack: string): void {
  if (!view.get("expiry", stack)?.isEnding) return;
  const message = `stack ${stack} is being removed; try again when \`skep stack ls\` no longer lists it`;
  throw failedPrecondition(message);
}

function backupWarnings(specs: readonly ServiceSpec[]): string[] {
  return specs
    .flatMap(({ task }) => task?.container?.mounts ?? [])
    .filter(({ volume }) => hasBackupSchedule(volume?.labels ?? {}))
    .map(
      ({ source }) =>
        `the backups of volume ${source} will outlast the stack; turn them off, or let an administrator delete them later with \`skep volume forget\``,
    );
}
