import { HttpError } from "../http/http-error.ts";

/** A request that the user may not make. The message goes into the audit log, so it must contain no secrets. */
export class Refusal extends HttpError {
  constructor(reason: string) {
    super(403, `access denied: ${reason}`);
  }
}

/** A right that an action needs. */
export interface RequiredRight {
  readonly right: string;
  /** Completes "which is needed to …". */
  readonly action: string;
  /** Completes "Instead, you can …". */
  readonly instead?: string | undefined;
}

/** The requirement for an action that only administrators may take. */
export function requiresAdmin(action: string): RequiredRight {
  return { right: "admin", action };
}

/** The refusal that names a missing right. */
export function missingRightError(user: string, need: RequiredRight): Refusal {
  return new Refusal(reasonOf(user, need));
}

/** Where an administrator changes a user's rights. */
export type RightSource = "swarm" | "file" | "none";

/** At most this many reasons are listed. All missing rights are still named. */
const reasonsMax = 30;

/** The refusal that names each missing right, and how to grant them all. */
export function missingRightsError(
  user: string,
  source: RightSource,
  needs: readonly RequiredRight[],
): Refusal {
  // One reason per right is enough, except for "admin": list every setting that needs it, so the user can drop them
  // instead.
  const reasons = new Map<string, string>();
  for (const need of needs) {
    const key = need.right === "admin" ? need.action : need.right;
    if (!reasons.has(key)) reasons.set(key, reasonOf(user, need));
  }
  const rights = [...new Set(needs.map(({ right }) => right))];
  const nonAdminRights = rights.filter((right) => right !== "admin");
  const howToGrant = (granted: readonly string[]) =>
    source === "swarm"
      ? `runs: skep user update ${shellQuote(user)} --grant ${shellQuote(granted.join(","))}`
      : `adds this to the line of ${user} in the access file: ${granted.join(", ")}`;
  const lines = [...reasons.values()].slice(0, reasonsMax);
  const instead = needs.find((need) => need.instead)?.instead;
  if (instead) lines.push(`Instead, you can ${instead}`);
  if (nonAdminRights.length > 0)
    lines.push(`To allow that, an administrator ${howToGrant(nonAdminRights)}`);
  const [, stack] = rights.length === 1 ? (/^read=(.*)/.exec(rights.join()) ?? []) : [];
  if (stack) lines.push(`To allow changes too, the right is "deploy=${stack}"`);
  if (rights.includes("admin"))
    lines.push(
      `"admin" gives root on every node. To grant it, an administrator ${howToGrant(["admin"])}`,
    );
  return new Refusal(lines.join("\n"));
}

function reasonOf(user: string, { right, action }: RequiredRight): string {
  return `${user} lacks the right "${right}", which is needed to ${action}`;
}

export function shellQuote(word: string): string {
  return /^[\w=,.@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
