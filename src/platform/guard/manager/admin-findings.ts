import { findingName } from "../../../api/syntax/findings.ts";
import type { User } from "../../../gen/skep/User.ts";
import type { Finding } from "./finding.ts";

/** Reports a change that removes the last admin, or the last admin with an ssh key. */
export function adminFindings(before: readonly User[], after: readonly User[]): Finding[] {
  const isAdmin = ({ rights }: User) => rights.includes("admin");
  const isSshAdmin = (user: User) => isAdmin(user) && user.keys.length > 0;
  const lastRemoved = (matches: typeof isAdmin) =>
    after.some(matches) ? undefined : before.find(matches);
  const lost = lastRemoved(isAdmin) ?? lastRemoved(isSshAdmin);
  if (lost === undefined) return [];
  return [
    {
      kind: "last-admin",
      name: findingName("last-admin", lost.name),
      stack: "",
      service: "",
      text: `the swarm loses its last admin${after.some(isAdmin) ? " with an ssh key" : ""}, user ${lost.name}`,
      advice: "root on a manager can add another with `skep user add --key FILE NAME admin`",
    },
  ];
}
