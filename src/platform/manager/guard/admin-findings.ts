import type { GuardFinding } from "../../../gen/skep/GuardFinding.ts";
import type { User } from "../../../gen/skep/User.ts";

/** Pure: whether the users lose the last one who can manage them, or the last ssh key of such a user. */
export function adminFindings(before: readonly User[], after: readonly User[]): GuardFinding[] {
  const isAdmin = ({ rights }: User) => rights.includes("admin");
  const isSshAdmin = (user: User) => isAdmin(user) && user.keys.length > 0;
  const lastOf = (fits: typeof isAdmin) => (after.some(fits) ? undefined : before.find(fits));
  const lost = lastOf(isAdmin) ?? lastOf(isSshAdmin);
  if (lost === undefined) return [];
  return [
    {
      kind: "last-admin",
      stack: "",
      text: `the swarm loses its last admin${after.some(isAdmin) ? " with an ssh key" : ""}, user ${lost.name}`,
      advice: "root on a manager can add another with `skep user add --key FILE NAME admin`",
    },
  ];
}
