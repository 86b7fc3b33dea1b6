import { newId } from "../../../base/ids.ts";
import type { Users } from "../../../gen/skep/Users.ts";
import { required } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { requireFeature } from "../../../model/features/availability.ts";
import { withoutUser, withUser } from "./users/change-users.ts";

/** Control methods for the users of the swarm. */
export function userMethods({
  store,
  readBarrier,
  random,
}: ControlDeps): Pick<ControlMethods, "changeUser" | "removeUser"> {
  const write = async (name: string, change: (before: Users) => Users) => {
    await readBarrier();
    const changeId = newId(random);
    await store.update((tx) => {
      requireFeature(tx, "users", `user ${name}`);
      const cluster = required(tx.cluster() ?? null, "the cluster");
      const users = change({ users: [], removedNames: [], ...cluster.users, changeId });
      tx.update("cluster", { ...cluster, users });
    });
    return {};
  };
  return {
    changeUser: (request) => write(request.name, (before) => withUser(before, request)),
    removeUser: ({ name }) => write(name, (before) => withoutUser(before, name)),
  };
}
