import { parsePublicKey } from "../../../../src/api/syntax/users/public-keys.ts";
import type { Users } from "../../../../src/gen/skep/Users.ts";
import { withUser } from "../../../../src/platform/manager/control/users/change-users.ts";
import { anSshKey } from "../../../support/fakes/ssh-keys.ts";
import { accepted, having, refused, table } from "../../../support/tables.ts";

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
