import type { ServiceJson } from "../../api/wire/service.ts";
import { systemClock } from "../../base/clock.ts";
import { RecentAnswers } from "../../client/connection/recent-answers.ts";
import { isJob } from "../rollout/judge.ts";
import { observe } from "../rollout/observe.ts";
import type { Session } from "../session.ts";
import { listStanding, servicesOf } from "../stacks/stack-state.ts";

/**
 * Asks a distant daemon at once for all that the steps of a deploy will read, which then costs them no round trips.
 * They also report the errors. After long builds, a second call renews the answers.
 */
export function readAhead(session: Session, stack: string): void {
  const { client } = session;
  if (client.host.startsWith("unix://")) return;
  client.recentAnswers ??= new RecentAnswers(systemClock);
  const readJobs = async () => {
    const jobs = (await servicesOf(session, stack)).filter(({ Spec }) => isJob(Spec));
    await Promise.all(jobs.map(({ ID }) => observe(session, ID)));
  };
  const { nodes, networks, secrets, configs, clusterVolumes } = client;
  const lists = [nodes, networks, secrets, configs, clusterVolumes].map((kind) => kind.list());
  void Promise.allSettled([readJobs(), client.releases.list(stack), ...lists]);
}

/** From now on, each read goes to the daemon. Resolves with how the services stand, for a deploy that changes nothing. */
export async function endReadingAhead(
  session: Session,
  stack: string,
): Promise<ServiceJson[] | undefined> {
  if (session.client.recentAnswers === undefined) return undefined;
  session.client.recentAnswers = undefined;
  return await listStanding(session, stack).catch(() => undefined);
}
