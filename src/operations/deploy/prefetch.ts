import type { ServiceJson } from "../../api/wire/service.ts";
import { isJob } from "../../api/wire/service.ts";
import { systemClock } from "../../base/clock.ts";
import { ResponseCache } from "../../client/connection/response-cache.ts";
import type { Project } from "../project/project.ts";
import type { OperationSession } from "../session.ts";
import { listServicesWithStatus, listStackServices } from "../stacks/stack-state.ts";

/**
 * Prefetches in parallel everything that a deploy will read from a remote daemon, to save round trips. Errors are left
 * for the actual reads to report. Call again after long builds to refresh the cache.
 */
export function prefetchStack(session: OperationSession, { stack, draft }: Project): void {
  const { client } = session;
  // The console deploys its drafts with the client of all its pages, which must not read from a cache.
  if (draft || client.host.startsWith("unix://")) return;
  client.responseCache ??= new ResponseCache(systemClock);
  const readJobs = async () => {
    const jobs = (await listStackServices(session, stack)).filter(({ Spec }) => isJob(Spec));
    await Promise.all(jobs.map(({ ID }) => client.services.inspect(ID, { status: true })));
  };
  const { nodes, networks, secrets, configs, clusterVolumes } = client;
  const lists = [nodes, networks, secrets, configs, clusterVolumes].map((kind) => kind.list());
  void Promise.allSettled([
    readJobs(),
    client.releases.list(stack),
    client.variables.values(stack),
    ...lists,
  ]);
}

/**
 * Disables the response cache. Resolves with the services' current status, for use if the deploy turns out to change
 * nothing.
 */
export async function stopPrefetching(
  session: OperationSession,
  stack: string,
): Promise<ServiceJson[] | undefined> {
  if (session.client.responseCache === undefined) return undefined;
  session.client.responseCache = undefined;
  return await listServicesWithStatus(session, stack).catch(() => undefined);
}
