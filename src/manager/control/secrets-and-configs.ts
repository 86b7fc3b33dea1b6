import { because } from "../../api/syntax/reasons/kinds.ts";
import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { GuardMode } from "../../gen/skep/GuardMode.ts";
import type { ListFilters } from "../../gen/skep/ListFilters.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import type { UpdateConfigRequest } from "../../gen/skep/UpdateConfigRequest.ts";
import type { UpdateSecretRequest } from "../../gen/skep/UpdateSecretRequest.ts";
import { nameOf, specName } from "../../model/object-name.ts";
import { toTimestamp } from "../../model/time.ts";
import { validateConfigSpec } from "../../model/validate/config.ts";
import { validateSecretSpec } from "../../model/validate/secret.ts";
import type { InputOf, ObjectOf } from "../../store/objects.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import {
  type FileObject,
  type FileTable,
  usesFile,
  versionsOf,
  withoutSources,
} from "../common/file-references.ts";
import { checkVersion, nameConflict, required, resolve } from "../common/resolve.ts";
import { type DependentService, servicesThatNeed } from "../orchestrator/needed-objects.ts";
import type { WriteContext } from "./admission.ts";
import { changeFile } from "./change-file.ts";
import { withDataUpTo } from "./config-lists.ts";
import { matchesAnnotated } from "./filters.ts";
import { guardedUpdate } from "./guarded-update.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** Control methods for secrets. Responses never contain a secret's data; only the nodes that need it receive it. */
export function secretMethods(deps: ControlDeps) {
  const secrets = fileOperations("secret", validateSecretSpec, deps);
  return {
    getSecret: async ({ ref }) => ({ secret: withoutData(await secrets.get(ref)) }),
    listSecrets: async ({ filters }) => ({
      secrets: (await secrets.list(filters)).map(withoutData),
    }),
    async createSecret(request) {
      const { object, ...outcome } = await secrets.create(request);
      return { secret: withoutData(object), ...outcome };
    },
    async updateSecret(request) {
      const { object, ...outcome } = await secrets.update(request.secretId, request);
      return { secret: withoutData(object), ...outcome };
    },
    removeSecret: async ({ ref }) => await secrets.remove(ref),
  } satisfies Partial<ControlMethods>;
}

/** Control methods for configs. */
export function configMethods(deps: ControlDeps) {
  const configs = fileOperations("config", validateConfigSpec, deps);
  return {
    getConfig: async ({ ref }) => ({ config: await configs.get(ref) }),
    listConfigs: async ({ filters, dataBytesMax }) => ({
      configs: withDataUpTo(await configs.list(filters), dataBytesMax),
    }),
    createConfig: async (request) => ({ config: (await configs.create(request)).object }),
    async updateConfig(request) {
      const { object, ...outcome } = await configs.update(request.configId, request);
      return { config: object, ...outcome };
    },
    removeConfig: async ({ ref }) => await configs.remove(ref),
  } satisfies Partial<ControlMethods>;
}

/**
 * Removes a secret or config with all its earlier versions, or a single earlier version. Throws if it is in use. Tools
 * such as OpenTofu remove a secret as soon as no current spec references it. So a version that an unfinished update
 * still needs is marked as superseded instead of being deleted.
 */
export function removeFile(
  tx: Transaction,
  table: FileTable,
  ref: string,
  { admissions, nowMs }: WriteContext,
): void {
  const object: FileObject = resolve(tx, table, ref);
  const name = nameOf(object);
  const versions = object.superseded ? [object] : versionsOf(tx, table, name);
  const users = usersOf(
    tx,
    table,
    versions.map(({ id }) => id),
  );
  // A `note` explains an indirect use. Without one, the service's current spec references the file.
  const blockingUsers = object.superseded ? users : users.filter(({ note }) => note === "");
  checkUnused(table, name, blockingUsers);
  if (!object.superseded)
    for (const admission of admissions) admission.checkFileRemoval?.(tx, table, name, nowMs);
  for (const version of versions) {
    if (usersOf(tx, table, [version.id]).length === 0) tx.remove(table, version.id);
    else if (!version.superseded) tx.update(table, { ...version, superseded: toTimestamp(nowMs) });
  }
}

type SpecOf<T extends FileTable> = NonNullable<ObjectOf[T]["spec"]>;

function fileOperations<T extends FileTable>(
  table: T,
  validateSpec: (spec: SpecOf<T>) => void,
  deps: ControlDeps,
) {
  const { store, readBarrier, random, clock, admissions = [] } = deps;
  const getStored = (id: string): ObjectOf[T] | null => store.view().get(table, id) ?? null;
  return {
    async get(ref: string) {
      await readBarrier();
      return resolve(store.view(), table, ref);
    },
    async list(filters: ListFilters | null) {
      await readBarrier();
      return [...store.view().all(table)].filter(
        ({ id, spec, superseded }) =>
          !superseded && matchesAnnotated(filters, id, spec?.annotations),
      );
    },
    async create(request: { spec: SpecOf<T> | null; guard?: GuardMode }) {
      const spec = required(request.spec, `the ${table}'s spec`);
      validateSpec(spec);
      if (table === "secret")
        for (const admission of admissions) admission.checkSecret?.(spec, undefined, clock.now());
      const id = newId(random);
      const outcome = await guardedUpdate(deps, request, (tx) => {
        const name = specName(spec);
        if (tx.byName(table, name) !== undefined) throw nameConflict(table, name);
        tx.create(table, { id, spec } as InputOf[T]);
        return {};
      });
      return { object: getStored(id), ...outcome };
    },
    async update(
      ref: string,
      request: (UpdateSecretRequest | UpdateConfigRequest) & { guard?: GuardMode },
    ) {
      const { version, spec, content: change, byHand } = request;
      const requested = required(spec, `the ${table}'s spec`);
      const context = { nowMs: clock.now(), newId: () => newId(random) };
      const { id, ...outcome } = await guardedUpdate(deps, request, (tx) => {
        const object: FileObject = resolve(tx, table, ref);
        checkVersion(object, version);
        const update = { table, stored: object, requested, byHand, ...context };
        return changeFile(tx, update, change, admissions);
      });
      return { object: getStored(id), ...outcome };
    },
    async remove(ref: string) {
      await store.update((tx) => removeFile(tx, table, ref, { admissions, nowMs: clock.now() }));
      return {};
    },
  };
}

function withoutData<S extends Secret | null>(secret: S): S {
  if (secret === null || secret.spec === null) return secret;
  return { ...withoutSources(secret), spec: { ...secret.spec, data: Buffer.alloc(0) } } as S;
}

function usersOf(view: StoreView, table: FileTable, ids: readonly string[]): DependentService[] {
  const referencing = ids.flatMap((id) =>
    table === "secret" ? view.servicesUsingSecret(id) : view.servicesUsingConfig(id),
  );
  return servicesThatNeed(view, [...new Set(referencing)], (spec) =>
    ids.some((id) => usesFile(spec, table, id)),
  );
}

/** Throws INVALID_ARGUMENT when a service uses the object. */
export function checkUnused(
  table: FileTable,
  name: string,
  services: readonly DependentService[],
): void {
  const users = services.map(
    ({ service, note }) => `${service.spec?.annotations?.name ?? service.id}${note}`,
  );
  if (users.length === 0) return;
  const noun = users.length === 1 ? "service" : "services";
  throw new ClusterError(
    "INVALID_ARGUMENT",
    `${table} '${name}' is in use by the following ${noun}: ${users.join(", ")}`,
    because("in-use"),
  );
}
