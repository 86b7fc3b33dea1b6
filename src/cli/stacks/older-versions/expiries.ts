import { firstVersion } from "../../../api/syntax/older-versions/first-versions.ts";
import type { ExpiryJson } from "../../../api/wire/expiry.ts";
import { hasStatus } from "../../../client/routes/api-error.ts";
import { patiently } from "../../patiently.ts";
import type { Session } from "../../session.ts";

/** None on a daemon or leader that knows no expiries. */
export async function expiriesIfKnown(session: Session): Promise<ExpiryJson[]> {
  try {
    return await session.client.stacks.expiries();
  } catch (error) {
    if (lacksExpiries(error)) return [];
    throw error;
  }
}

export async function knowingExpiries<T>(session: Session, call: () => Promise<T>): Promise<T> {
  try {
    return await patiently(session, call);
  } catch (error) {
    if (!lacksExpiries(error)) throw error;
    throw new Error(
      `--expires and \`stack rm --volumes\` need Skep ${firstVersion("expiries")} or later on all managers`,
    );
  }
}

function lacksExpiries(error: unknown): boolean {
  return hasStatus(error, 404) || hasStatus(error, 501);
}
