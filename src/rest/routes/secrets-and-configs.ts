import type { FileVersionJson } from "../../api/wire/file-version.ts";
import { must } from "../../base/assert.ts";
import type { Config } from "../../gen/skep/Config.ts";
import type { ConfigSpec } from "../../gen/skep/ConfigSpec.ts";
import type { ContentChangeInput } from "../../gen/skep/ContentChange.ts";
import type { ContentOutcome } from "../../gen/skep/ContentOutcome.ts";
import type { GuardFindings } from "../../gen/skep/GuardFindings.ts";
import type { GuardMode } from "../../gen/skep/GuardMode.ts";
import type { HandEdit } from "../../gen/skep/HandEdit.ts";
import type { ListFilters } from "../../gen/skep/ListFilters.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import type { SecretSpec } from "../../gen/skep/SecretSpec.ts";
import type { Version } from "../../gen/skep/Version.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { refuseCopiedData } from "../access/values/placeholders.ts";
import type { ClusterApi } from "../backend/cluster-api.ts";
import { objectChanges } from "../history/journal/field-changes.ts";
import { readJson } from "../http/body.ts";
import { parseFilters } from "../http/filters.ts";
import { clusterGet } from "../http/http-error.ts";
import { queryVersion } from "../http/query.ts";
import { created, empty, ok, stream, withWarnings } from "../http/reply.ts";
import { type Effect, type Handler, param, type RestContext, type Route } from "../http/request.ts";
import { configJson, readConfigSpec } from "../translate/cluster/config.ts";
import { acceptedFilters, commonFilters } from "../translate/cluster/list-filters.ts";
import { readSecretSpec, secretJson } from "../translate/cluster/secret.ts";
import { readBase64 } from "../translate/fields/base64.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { findingWarnings, guardOf, rethrowFindings } from "./guard.ts";
import { describeManualEdit } from "./manual-edit.ts";

/** The leader's response to a create or update. */
interface WriteResponse<T> {
  secret?: T | null;
  config?: T | null;
  content?: ContentOutcome | null;
  findings?: GuardFindings | null;
}

/** The calls and translations in which secrets and configs differ. */
interface Kind<T extends Secret | Config, Spec extends NonNullable<T["spec"]>> {
  readonly noun: "secret" | "config";
  readonly toJson: (object: T) => object;
  readonly readSpec: (body: unknown) => Spec;
  readonly list: (cluster: ClusterApi, filters: ListFilters) => Promise<readonly T[]>;
  readonly get: (cluster: ClusterApi, ref: string) => Promise<T | null>;
  readonly create: (
    cluster: ClusterApi,
    request: { spec: Spec; guard?: GuardMode },
  ) => Promise<WriteResponse<T>>;
  readonly update: (
    cluster: ClusterApi,
    id: string,
    request: {
      version: Version | null;
      spec: Spec;
      /** If set, even to {}, the update may change the data, which creates a new version. */
      content?: ContentChangeInput;
      /** Who made this change outside a deploy, for the stack's release history. */
      byHand: HandEdit;
      guard?: GuardMode;
    },
  ) => Promise<WriteResponse<T>>;
  readonly remove: (cluster: ClusterApi, ref: string) => Promise<unknown>;
}

const secret: Kind<Secret, SecretSpec> = {
  noun: "secret",
  toJson: secretJson,
  readSpec: readSecretSpec,
  list: async (cluster, filters) => (await cluster.listSecrets({ filters })).secrets,
  get: async (cluster, ref) => (await cluster.getSecret({ ref })).secret,
  create: (cluster, request) => cluster.createSecret(request).catch(rethrowFindings),
  update: (cluster, secretId, request) =>
    cluster.updateSecret({ ...request, secretId }).catch(rethrowFindings),
  remove: (cluster, ref) => cluster.removeSecret({ ref }),
};

const config: Kind<Config, ConfigSpec> = {
  noun: "config",
  toJson: configJson,
  readSpec: readConfigSpec,
  list: async (cluster, filters) => (await cluster.listConfigs({ filters })).configs,
  get: async (cluster, ref) => (await cluster.getConfig({ ref })).config,
  create: (cluster, { spec }) => cluster.createConfig({ spec }),
  update: (cluster, configId, request) => cluster.updateConfig({ ...request, configId }),
  remove: (cluster, ref) => cluster.removeConfig({ ref }),
};

/** /secrets, /configs and the paths below them */
export const secretAndConfigRoutes: readonly Route[] = [...routesOf(secret), ...routesOf(config)];

function routesOf<T extends Secret | Config, Spec extends NonNullable<T["spec"]>>(
  kind: Kind<T, Spec>,
): Route[] {
  const { noun } = kind;
  const find = async ({ backend }: RestContext, ref: string): Promise<T> =>
    must(await clusterGet(noun, ref, kind.get(backend.cluster, ref)), `${noun} ${ref}`);
  const route = (method: string, path: string, handler: Handler): Route => ({
    method,
    pattern: `/${noun}s${path}`,
    handler,
    cluster: true,
  });
  return [
    route("GET", "", async ({ query }, { backend }) => {
      const filters = commonFilters(parseFilters(query, acceptedFilters[noun]));
      const objects = await kind.list(backend.cluster, filters);
      return stream("application/json", jsonList(objects, kind.toJson));
    }),
    route("POST", "/create", async (request, { backend }) => {
      const spec = kind.readSpec(await readJson(request));
      refuseCopiedData(noun, spec.data);
      const response = await kind.create(backend.cluster, { spec, ...guardOf(request) });
      const { id } = must(response.secret ?? response.config, `the created ${noun}`);
      return withWarnings(created({ ID: id }), findingWarnings(response));
    }),
    route("GET", "/{id}", async (request, context) =>
      ok(kind.toJson(await find(context, param(request, "id")))),
    ),
    route("DELETE", "/{id}", async (request, { backend }) => {
      const ref = param(request, "id");
      await clusterGet(noun, ref, kind.remove(backend.cluster, ref));
      return empty(204);
    }),
    route("POST", "/{id}/update", async (request, context) => {
      const version = { index: queryVersion(request.query) };
      const spec = kind.readSpec(await readJson(request));
      refuseCopiedData(noun, spec.data);
      const { id, spec: before } = await find(context, param(request, "id"));
      // An update with a stack label and data is how clients deploy a stack's secrets and configs. They look up the
      // object's ID again before they update the services.
      const deployedStack = stackOfSpec(spec);
      const isDeploy = deployedStack !== "" && spec.data.length > 0;
      const byHand = describeManualEdit(request, context, ["content"]);
      const update = { version, byHand, spec, ...(isDeploy && { content: { deployedStack } }) };
      const response = await kind.update(context.backend.cluster, id, {
        ...update,
        ...guardOf(request),
      });
      request.onEffect?.(effectOf(before, spec, response.content));
      return response.content
        ? ok(versionJson(noun, response))
        : withWarnings(empty(200), findingWarnings(response));
    }),
    route("POST", "/{id}/versions", async (request, context) => {
      const data = readBase64(new JsonObject(await readJson(request)), "Data");
      refuseCopiedData(noun, data);
      const { id, meta, spec } = await find(context, param(request, "id"));
      const version = meta?.version ?? null;
      const byHand = describeManualEdit(request, context, ["content"]);
      const update = { version, byHand, spec: { ...spec, data } as Spec, content: {} };
      const response = await kind.update(context.backend.cluster, id, {
        ...update,
        ...guardOf(request),
      });
      request.onEffect?.(effectOf(spec, spec, response.content));
      return ok(versionJson(noun, response));
    }),
  ];
}

/** The changes to record in the journal: those of the labels, and whether the content has changed. */
function effectOf(
  before: Pick<ConfigSpec, "annotations"> | null,
  after: typeof before,
  content: ContentOutcome | null | undefined,
): Effect {
  const labels = (spec: typeof before) => ({ Labels: spec?.annotations?.labels });
  const changes = objectChanges(labels(before), labels(after));
  return { changes: content?.isChanged ? [["content"], ...changes] : changes };
}

function versionJson(noun: string, response: WriteResponse<Config>): FileVersionJson {
  const { id, spec } = must(response.secret ?? response.config, `the updated ${noun}`);
  const { isChanged = false, updatedServices = [], keptServices = [] } = response.content ?? {};
  return {
    ID: id,
    Changed: isChanged,
    ...(response.content?.isKept && { Kept: true }),
    UpdatedServices: updatedServices,
    Warnings: [
      ...findingWarnings(response),
      ...keptServices.map(
        (name) =>
          `service ${name} keeps its version of ${noun} ${spec?.annotations?.name}, because you may not deploy it; an administrator can repeat this update`,
      ),
    ],
  };
}

// Serializes one object at a time, to avoid holding several copies of all config data in memory.
async function* jsonList<T>(objects: readonly T[], toJson: (object: T) => object) {
  yield "[";
  for (const [index, object] of objects.entries()) {
    yield `${index === 0 ? "" : ","}${JSON.stringify(toJson(object))}`;
  }
  yield "]\n";
}
