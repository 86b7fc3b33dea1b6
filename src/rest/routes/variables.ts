import type { StackValuesJson, VariableJson } from "../../api/wire/variables.ts";
import { readJson } from "../http/body.ts";
import { empty, ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import {
  importsJson,
  inputsJson,
  readImports,
  readNames,
  readValues,
} from "../translate/cluster/inputs.ts";
import { readReleaseOptions } from "../translate/cluster/release.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { timestampJson } from "../translate/fields/time.ts";
import { rethrowPlainError } from "./releases.ts";
import { stackOf } from "./stack-name.ts";

/** The variables of stacks, which are not part of Docker's API. */
export const variableRoutes: readonly Route[] = [
  { method: "GET", pattern: "/stacks/{name}/variables", handler: list },
  { method: "GET", pattern: "/stacks/{name}/variables/values", handler: values },
  { method: "POST", pattern: "/stacks/{name}/variables", handler: change },
].map((route) => ({
  ...route,
  cluster: true,
  handler: (request, context) => route.handler(request, context).catch(rethrowPlainError),
}));

async function list(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { variables, imports } = await backend.cluster.getVariables({ stack: stackOf(request) });
  // An empty path marks a variable that was set directly, which overrides values imported from files.
  const sources = [
    ...variables.map((variable) => ({ ...variable, path: "" })),
    ...(imports?.files ?? []).flatMap((file) =>
      Object.keys(file.values).map((name) => ({ ...file, name })),
    ),
  ];
  const names = [...new Set(sources.map(({ name }) => name))].sort((a, b) => (a < b ? -1 : 1));
  return ok(
    names.map((Name): VariableJson => {
      const definitions = sources.filter(({ name }) => name === Name);
      const override = definitions.find(({ path }) => path === "");
      const { user = "", at = null } = override ?? definitions.at(-1) ?? {};
      const Files = definitions.map(({ path }) => path);
      return { Name, User: user, UpdatedAt: timestampJson(at), ...(!override && { Files }) };
    }),
  );
}

async function values(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const response = await backend.cluster.getVariables({ stack: stackOf(request) });
  const imports = response.imports ?? { files: [], marks: {}, replaced: [] };
  const json: StackValuesJson = {
    Stored: Object.fromEntries(response.variables.map(({ name, value }) => [name, value])),
    Imports: importsJson(imports),
    Sources: (imports.sources?.sources ?? []).map(({ checkout, path, digests }) => ({
      Checkout: checkout,
      Path: path,
      Digests: digests,
    })),
    Replaced: imports.replaced,
    ...(response.revision && { Revision: response.revision }),
    Release: response.release,
    ...(response.inputs && { Inputs: inputsJson(response.inputs) }),
    ...(response.failedInputs && { FailedInputs: inputsJson(response.failedInputs) }),
    ...(response.compose && { Compose: response.compose }),
    Hidden: response.hidden,
  };
  return ok(json);
}

async function change(request: RestRequest, { backend, identity }: RestContext): Promise<Reply> {
  const body = new JsonObject(await readJson(request));
  const { origin, revision = "" } = readReleaseOptions(body, identity);
  const imports = body.object("Imports");
  await backend.cluster.changeVariables({
    stack: stackOf(request),
    values: readValues(body, "Set"),
    removed: readNames(body, "Unset"),
    ...(imports && { imports: readImports(imports) }),
    user: origin?.user ?? "",
    revision,
  });
  return empty(204);
}
