import type { StackValuesJson, VariableJson } from "../../api/wire/variables.ts";
import { readJson } from "../http/body.ts";
import { empty, ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { inputsJson, readNames, readValues } from "../translate/cluster/inputs.ts";
import { readReleaseOptions } from "../translate/cluster/release.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { timestampJson } from "../translate/fields/time.ts";
import { plainError, stackOf } from "./releases.ts";

/** The variables of stacks, which are not part of Docker's API. */
export const variableRoutes: readonly Route[] = [
  { method: "GET", pattern: "/stacks/{name}/variables", handler: list },
  { method: "GET", pattern: "/stacks/{name}/variables/values", handler: values },
  { method: "POST", pattern: "/stacks/{name}/variables", handler: change },
].map((route) => ({
  ...route,
  cluster: true,
  handler: (request, context) => route.handler(request, context).catch(plainError),
}));

async function list(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { variables } = await backend.cluster.getVariables({ stack: stackOf(request) });
  return ok(
    variables.map(
      ({ name, user, at }): VariableJson => ({
        Name: name,
        User: user,
        UpdatedAt: timestampJson(at),
      }),
    ),
  );
}

async function values(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const answer = await backend.cluster.getVariables({ stack: stackOf(request) });
  const json: StackValuesJson = {
    Stored: Object.fromEntries(answer.variables.map(({ name, value }) => [name, value])),
    Release: answer.release,
    ...(answer.inputs && { Inputs: inputsJson(answer.inputs) }),
    ...(answer.compose && { Compose: answer.compose }),
    Hidden: answer.hidden,
  };
  return ok(json);
}

async function change(request: RestRequest, { backend, identity }: RestContext): Promise<Reply> {
  const body = new JsonObject(await readJson(request));
  await backend.cluster.changeVariables({
    stack: stackOf(request),
    values: readValues(body, "Set"),
    removed: readNames(body, "Unset"),
    user: readReleaseOptions(body, identity).origin?.user ?? "",
  });
  return empty(204);
}
