import { findingName } from "../../api/syntax/findings.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import type { RouteJson } from "../../api/wire/route.ts";
import type { LossJson } from "../../api/wire/swarm-check.ts";
import { fewNames } from "../../base/lists.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { reviewFindings } from "../guard/review-findings.ts";
import type { OperationSession } from "../session.ts";

type DrainFlags = ChangeGuardFlags & { readonly stopBlocked?: boolean };

/**
 * Warns or asks if draining a node would take sites offline. A drain may be urgent, so it proceeds if the managers
 * cannot forecast its effect.
 */
export async function guardDrain(
  session: OperationSession,
  nodeId: string,
  flags: DrainFlags,
): Promise<void> {
  const { routes, swarm } = session.client;
  const list = await routes.list().catch(() => undefined);
  if (!list?.Routes.length) return;
  const forecast = await swarm.check({ node: nodeId, brief: true }).catch(() => undefined);
  const findings = forecast?.Nodes.flatMap(({ Loss }) => drainFindings(list.Routes, Loss, flags));
  await reviewFindings(session, findings ?? [], flags);
}

/** Finds routed services whose tasks all run on this node and cannot be rescheduled. */
export function drainFindings(
  routes: readonly RouteJson[],
  { Pauses, Unplaced, Images }: LossJson,
  { stopBlocked }: DrainFlags,
): GuardFindingJson[] {
  // `Pauses` are the services without a running task on another node, and `Resumes` says a new task would start.
  return Pauses.flatMap(({ ServiceID, Service, Resumes, Remedy }) => {
    // The routes that reach the service's tasks now. Port 0 means a redirect.
    const sites = routes.filter(
      (route) =>
        route.ServiceID === ServiceID && route.Port !== 0 && !route.Problem && !route.Maintenance,
    );
    const causes = Unplaced.flatMap((risk) => (risk.ServiceID === ServiceID ? risk.Cause : []));
    // The forecast assumes a dead host. A drained node can still transfer its images and volumes, or keeps running the
    // tasks that need them.
    const appliesToDrain = (cause: string) =>
      cause === "no-node" || cause === "restart-policy" || (stopBlocked && cause === "host-path");
    const lacksImageElsewhere = () => Images.some(({ Services }) => Services.includes(Service));
    const staysDown = causes.length === 0 ? !lacksImageElsewhere() : causes.every(appliesToDrain);
    if (Resumes || !staysDown || sites[0] === undefined) return [];
    const names = fewNames(sites.map(({ Host, Path }) => Host + Path));
    const Text = `no other node takes the last task of service ${Service}, so visitors of ${names} get 503`;
    const Name = findingName("last-task", Service);
    return { Kind: "last-task", Name, Stack: sites[0].Stack, Text, Advice: Remedy };
  });
}
