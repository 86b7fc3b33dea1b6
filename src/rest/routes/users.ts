import { sshIn } from "../../api/syntax/ssh-label.ts";
import { isUserName, userNameRule } from "../../api/wire/access.ts";
import type { LoginJson, UserJson, UsersJson } from "../../api/wire/user.ts";
import { splitHostPort } from "../../base/ip.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { User } from "../../gen/skep/User.ts";
import type { Users } from "../../gen/skep/Users.ts";
import { checkFirstUser } from "../access/permissions.ts";
import { readJson } from "../http/body.ts";
import { badRequest } from "../http/http-error.ts";
import { empty, ok, type Reply, withWarnings } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import { noFilters } from "../translate/cluster/list-filters.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { findingWarnings, guardOf, rethrowFindings } from "./guard.ts";
import { withPlainErrors } from "./plain-errors.ts";

/** The users of the swarm. These paths are not part of Docker's API. */
export const userRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/users", handler: list },
  { method: "POST", pattern: "/swarm/users/{name}/create", handler: createOrUpdate },
  { method: "POST", pattern: "/swarm/users/{name}/update", handler: createOrUpdate },
  { method: "DELETE", pattern: "/swarm/users/{name}", handler: remove },
].map((route) => ({ ...route, handler: withPlainErrors(route.handler), cluster: true }));

async function list(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  const users = (await backend.cluster.getCluster({})).cluster?.users ?? undefined;
  const { nodes } = await backend.cluster.listNodes({ filters: noFilters });
  const response: UsersJson = {
    Users: users?.users.map(userJson) ?? [],
    Managers: nodes
      .filter(({ spec, managerStatus }) => spec?.desiredRole === "MANAGER" && managerStatus)
      .map((node) => loginJson(node, users))
      .sort((a, b) => (a.Hostname < b.Hostname ? -1 : 1)),
  };
  return ok(response);
}

async function createOrUpdate(
  request: RestRequest,
  { backend, identity, isImplicitAdmin }: RestContext,
): Promise<Reply> {
  const [name, body] = [userNameParam(request), new JsonObject(await readJson(request))];
  const isNew = request.path.endsWith("/create");
  if (isNew && isImplicitAdmin)
    checkFirstUser(identity?.User ?? "", name, [...body.texts("Rights"), ...body.texts("Grant")]);
  const response = await backend.cluster
    .changeUser({
      ...guardOf(request),
      name,
      isNew,
      rights: body.texts("Rights"),
      keys: body.texts("Keys"),
      granted: body.texts("Grant"),
      revoked: body.texts("Revoke"),
      addedKeys: body.texts("AddKeys"),
      removedKeys: body.texts("RemoveKeys"),
    })
    .catch(rethrowFindings);
  return withWarnings(empty(204), findingWarnings(response));
}

async function remove(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const response = await backend.cluster
    .removeUser({ ...guardOf(request), name: userNameParam(request) })
    .catch(rethrowFindings);
  return withWarnings(empty(204), findingWarnings(response));
}

function userNameParam(request: RestRequest): string {
  const name = param(request, "name").normalize();
  if (!isUserName(name)) throw badRequest(`a user's name has ${userNameRule}`);
  return name;
}

function userJson({ name, rights, keys }: User): UserJson {
  return {
    Name: name,
    Rights: rights,
    Keys: keys.map((key) => ({ Key: key.key, Comment: key.comment, Fingerprint: key.fingerprint })),
  };
}

/** Whether a manager has applied the latest change to the users, and how they can log in to it by ssh. */
function loginJson(node: Node, users: Users | undefined): LoginJson {
  const report = node.description?.login;
  const stateIfNotApplied = node.status?.state === "DOWN" ? "down" : "pending";
  return {
    NodeID: node.id,
    Hostname: node.description?.hostname ?? node.id,
    State: report?.changeId === users?.changeId ? "applied" : stateIfNotApplied,
    SSH: sshIn(node.spec?.annotations?.labels) ?? "",
    IP: splitHostPort(node.managerStatus?.addr ?? "", 2377).host,
    Port: report?.port ?? 0,
    HostKeys: report?.hostKeys ?? [],
    Obstacle: report?.obstacle ?? "",
    NamesInFile: report?.namesInFile ?? [],
  };
}
