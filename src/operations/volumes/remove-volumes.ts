import type { RemovedCopyJson } from "../../api/wire/cluster-volume.ts";
import { hasReason, isNotFound } from "../../client/routes/api-error.ts";
import { retryFor } from "../retry-request.ts";
import type { OperationSession } from "../session.ts";

/** How long a removal waits for tasks to stop: `service rm` and `stack rm` return before they have. */
const stoppingMsMax = 120_000;
const stoppingPollMs = 250;

/** Removes a volume from all nodes, or one `copy` of it. With `force`, resolves with undefined if there is none. */
export async function removeVolume(
  session: OperationSession,
  name: string,
  { force, copy }: { readonly force?: boolean; readonly copy?: string | undefined },
): Promise<readonly RemovedCopyJson[] | undefined> {
  const remove = () => session.client.clusterVolumes.remove(name, { copy });
  try {
    const { Copies } = await retryFor(session, remove, {
      when: (error) => hasReason(error, "task-stopping"),
      timeoutMs: stoppingMsMax,
      pauseMs: stoppingPollMs,
    });
    return Copies;
  } catch (error) {
    if (force && isNotFound(error)) return undefined;
    throw error;
  }
}
