import { must } from "../../base/assert.ts";
import type { Config } from "../../gen/skep/Config.ts";
import type { ConfigSpec } from "../../gen/skep/ConfigSpec.ts";
import type { ListFilters } from "../../gen/skep/ListFilters.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import type { SecretSpec } from "../../gen/skep/SecretSpec.ts";
import type { Version } from "../../gen/skep/Version.ts";
import type { ClusterApi } from "../backend/cluster-api.ts";
import { readJson } from "../http/body.ts";
import { parseFilters } from "../http/filters.ts";
import { clusterGet } from "../http/http-error.ts";
import { queryVersion } from "../http/query.ts";
import { created, empty, ok, stream } from "../http/reply.ts";
import { param, type RestContext, type Route } from "../http/request.ts";
import { configJson, readConfigSpec } from "../translate/cluster/config.ts";
import { acceptedFilters, commonFilters } from "../translate/cluster/list-filters.ts";
import { readSecretSpec, secretJson } from "../translate/cluster/secret.ts";

/** The calls and translations in which secrets and configs differ. */
interface Kind<T extends { readonly id: string }, Spec> {
  readonly noun: "secret" | "config";
  readonly toJson: (object: T) => object;
  readonly readSpec: (body: unknown) => Spec;
  readonly list: (cluster: ClusterApi, filters: ListFilters) => Promise<readonly T[]>;
  readonly get: (cluster: ClusterApi, ref: string) => Promise<T | null>;
  readonly create: (cluster: ClusterApi, spec: Spec) => Promise<T | null>;
  readonly update: (
    cluster: ClusterApi,
    id: string,
    version: Version,
    spec: Spec,
  ) => Promise<unknown>;
  readonly remove: (cluster: ClusterApi, ref: string) => Promise<unknown>;
}

const secret: Kind<Secret, SecretSpec> = {
  noun: "secret",
  toJson: secretJson,
  readSpec: readSecretSpec,
  list: async (cluster, filters) => (await cluster.listSecrets({ filters })).secrets,
  get: async (cluster, ref) => (await cluster.getSecret({ ref })).secret,
  create: async (cluster, spec) => (await cluster.createSecret({ spec })).secret,
  update: (cluster, secretId, version, spec) => cluster.updateSecret({ secretId, version, spec }),
  remove: (cluster, ref) => cluster.removeSecret({ ref }),
};

const config: Kind<Config, ConfigSpec> = {
  noun: "config",
  toJson: configJson,
  readSpec: readConfigSpec,
  list: async (cluster, filters) => (await cluster.listConfigs({ filters })).configs,
  get: async (cluster, ref) => (await cluster.getConfig({ ref })).config,
  create: async (cluster, spec) => (await cluster.createConfig({ spec })).config,
  update: (cluster, configId, version, spec) => cluster.updateConfig({ configId, version, spec }),
  remove: (cluster, ref) => cluster.removeConfig({ ref }),
};

/** /secrets, /configs and the paths below them */
export const secretAndConfigRoutes: readonly Route[] = [...routesOf(secret), ...routesOf(config)];

function routesOf<T extends { readonly id: string }, Spec>(kind: Kind<T, Spec>): Route[] {
  const { noun } = kind;
  const find = async ({ backend }: RestContext, ref: string): Promise<T> =>
    must(await clusterGet(noun, ref, kind.get(backend.cluster, ref)), `${noun} ${ref}`);
  return [
    {
      method: "GET",
      pattern: `/${noun}s`,
      cluster: true,
      handler: async ({ query }, { backend }) => {
        const filters = commonFilters(parseFilters(query, acceptedFilters[noun]));
        const objects = await kind.list(backend.cluster, filters);
        return stream("application/json", jsonList(objects, kind.toJson));
      },
    },
    {
      method: "POST",
      pattern: `/${noun}s/create`,
      cluster: true,
      handler: async (request, { backend }) => {
        const spec = kind.readSpec(await readJson(request));
        const object = await kind.create(backend.cluster, spec);
        return created({ ID: must(object, `the created ${noun}`).id });
      },
    },
    {
      method: "GET",
      pattern: `/${noun}s/{id}`,
      cluster: true,
      handler: async (request, context) =>
        ok(kind.toJson(await find(context, param(request, "id")))),
    },
    {
      method: "DELETE",
      pattern: `/${noun}s/{id}`,
      cluster: true,
      handler: async (request, { backend }) => {
        const ref = param(request, "id");
        await clusterGet(noun, ref, kind.remove(backend.cluster, ref));
        return empty(204);
      },
    },
    {
      method: "POST",
      pattern: `/${noun}s/{id}/update`,
      cluster: true,
      handler: async (request, context) => {
        const version = { index: queryVersion(request.query) };
        const spec = kind.readSpec(await readJson(request));
        const { id } = await find(context, param(request, "id"));
        await kind.update(context.backend.cluster, id, version, spec);
        return empty(200);
      },
    },
  ];
}

// One object at a time, because the data of all configs would be in memory several times over.
async function* jsonList<T>(objects: readonly T[], toJson: (object: T) => object) {
  yield "[";
  for (const [index, object] of objects.entries()) {
    yield `${index === 0 ? "" : ","}${JSON.stringify(toJson(object))}`;
  }
  yield "]\n";
}
