import type { ObjectRemovalJson } from "../../../api/wire/expiry.ts";
import { errorMessage } from "../../../base/errors.ts";
import { hasReason, hasStatus, ignoring } from "../../../client/routes/api-error.ts";
import type { RequestExtras } from "../../../client/routes/caller.ts";
import type { OperationSession } from "../../session.ts";
import { listStackObjects } from "../../stacks/stack-state.ts";

/** Asks the leader to remove a stack's objects. Version 0.8.0 needs a request for each. */
export async function requestRemoval(
  session: OperationSession,
  stack: string,
  extras: RequestExtras,
): Promise<ObjectRemovalJson[]> {
  const { client } = session;
  try {
    return await client.stacks.remove(stack, extras);
  } catch (error) {
    if (!hasReason(error, "unknown-route") && !hasStatus(error, 501)) throw error;
  }
  await client.releases.removeAll(stack);
  const results: ObjectRemovalJson[] = [];
  for (const { noun: Kind, id, name: Name } of await listStackObjects(session, stack)) {
    try {
      await client[`${Kind}s`].remove(id, extras).catch(ignoring(404));
      results.push({ Kind, Name, Error: "", IsInUse: false });
    } catch (error) {
      results.push({ Kind, Name, Error: errorMessage(error), IsInUse: hasReason(error, "in-use") });
    }
  }
  return results;
}
