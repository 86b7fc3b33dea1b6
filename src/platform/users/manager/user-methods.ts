import { newId } from "../../../base/ids.ts";
import type { RemoveUserRequest } from "../../../gen/skep/RemoveUserRequest.ts";
import type { Users } from "../../../gen/skep/Users.ts";
import { required } from "../../../manager/common/resolve.ts";
import { guardedUpdate } from "../../../manager/control/guarded-update.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { withoutUser, withUser } from "./change-users.ts";

/** Control methods for the users of the swarm. */
export function userMethods(deps: ControlDeps): Pick<ControlMethods, "changeUser" | "removeUser"> {
  const { readBarrier, random } = deps;
  const write = async (request: RemoveUserRequest, change: (before: Users) => Users) => {
    await readBarrier();
    const changeId = newId(random);
    return await guardedUpdate(deps, request, (tx) => {
      const cluster = required(tx.cluster() ?? null, "the cluster");
      const users = change({ users: [], removedNames: [], ...cluster.users, changeId });
      tx.update("cluster", { ...cluster, users });
      return {};
    });
  };
  return {
    changeUser: (request) => write(request, (before) => withUser(before, request)),
    removeUser: (request) => write(request, (before) => withoutUser(before, request.name)),
  };
}
