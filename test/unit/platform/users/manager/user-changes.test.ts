import { parsePublicKey } from "../../../../../src/api/syntax/users/public-keys.ts";
import type { ChangeUserRequest } from "../../../../../src/gen/skep/ChangeUserRequest.ts";
import type { Users } from "../../../../../src/gen/skep/Users.ts";
import { withoutUser, withUser } from "../../../../../src/platform/users/manager/change-users.ts";
import { anSshKey } from "../../../../support/fakes/ssh-keys.ts";
import { accepted, having, refused, table } from "../../../../support/tables.ts";

const nobody: Users = { users: [], removedNames: ["ann", "bob"], changeId: "" };
const request = {
  name: "ann",
  isNew: true,
  rights: ["read"],
  keys: [anSshKey(1), anSshKey(2)],
  granted: [],
  revoked: [],
  addedKeys: [],
  removedKeys: [],
};
const crowd = (length: number) => ({
  users: Array.from({ length }, (_, n) => ({ name: `u${n}`, rights: ["read"], keys: [] })),
});

table("a new user", (given: Partial<Users>) => withUser({ ...nobody, ...given }, request), {
  "no longer counts as removed": [
    {},
    having({ users: [{ name: "ann", rights: ["read"] }], removedNames: ["bob"] }),
  ],
  "may be the 200th": [crowd(199), accepted],
  "may not be the 201st": [crowd(200), refused(/at most 200 users/)],
  "must fit into the cluster object": [
    { removedNames: ["x".repeat(256 * 1024)] },
    refused(/256 KiB/),
  ],
});

const [first, second] = [parsePublicKey(anSshKey(1)), parsePublicKey(anSshKey(2))];

table(
  "the removal of a user's key",
  (ref: string) =>
    withUser(withUser(nobody, request), { ...request, isNew: false, keys: [], removedKeys: [ref] })
      .users[0]?.keys,
  {
    "finds it by its fingerprint": [first.fingerprint, [second]],
    "refuses an unknown one": ["other", refused(/has no key/)],
    "refuses an empty name": ["", refused(/has no key/)],
  },
);

const laptop = `${anSshKey(3).split(" ", 2).join(" ")} laptop`;
const two = withUser(withUser(nobody, request), { ...request, name: "cy", keys: [laptop] });
const named = (...names: string[]) => having(names.map((name) => ({ name })));

table(
  "a user who is added beside others",
  (given: Partial<ChangeUserRequest>) => withUser(two, { ...request, ...given }).users,
  {
    "is sorted in by name": [{ name: "bob", keys: [anSshKey(4)] }, named("ann", "bob", "cy")],
    "may exist in the same form": [{}, two.users],
    "may not exist with other keys": [{ keys: [] }, refused(/user ann exists/)],
    "needs a key of their own": [{ name: "bob", keys: [laptop] }, refused(/user cy has this key/)],
    "has at most 20 keys": [{ keys: Array(21).fill(laptop) }, refused(/at most 20 keys/)],
  },
);

table(
  "the update of a user",
  (given: Partial<ChangeUserRequest>) =>
    withUser(two, { ...request, name: "cy", isNew: false, rights: [], keys: [], ...given })
      .users[1],
  {
    "keeps what it does not name": [{}, two.users[1]],
    "creates nobody": [{ name: "bob" }, refused(/has no user bob/)],
    "grants and revokes": [
      { granted: ["deploy=shop"], revoked: ["read"] },
      having({ rights: ["deploy=shop"] }),
    ],
    "revokes no right that is absent": [{ revoked: ["deploy=shop"] }, refused(/has no right/)],
    "leaves at least one right": [{ revoked: ["read"] }, refused(/needs a right/)],
    "removes a key by its name": [{ removedKeys: ["laptop"] }, having({ keys: [] })],
  },
);

table("the removal of a user", (name: string) => withoutUser(two, name).users, {
  "spares the others": ["cy", named("ann")],
  "refuses an unknown name": ["bob", refused(/has no user bob/)],
});
