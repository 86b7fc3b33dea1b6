import type { GuardFindingJson } from "../../api/wire/guard.ts";
import type { RouteJson } from "../../api/wire/route.ts";
import type { LossJson } from "../../api/wire/swarm-check.ts";
import { fewNames } from "../../base/lists.ts";
import type { Session } from "../session.ts";
import type { ChangeGuardFlags } from "./choose-action.ts";
import { reviewFindings } from "./review-findings.ts";

type DrainFlags = ChangeGuardFlags & { readonly stopBlocked?: boolean };

/** Reviews the drain of a node. A drain may be urgent, so it goes on if the managers give no forecast. */
export async function guardDrain(
  session: Session,
  nodeId: string,
  flags: DrainFlags,
): Promise<void> {
  const { routes, swarm } = session.client;
  const list = await routes.list().catch(() => undefined);
  if (!list?.Routes.length) return;
  const forecast = await swarm.check({ node: nodeId, brief: true }).catch(() => undefined);
  const findings = forecast?.Nodes.flatMap(({ Loss }) => drainFindings(list.Routes, Loss, flags));
  await reviewFindings(session, findings ?? [], flags, { requested: ["last-task"] });
}

/** Pure: the sites whose tasks all run on the node, and can run on no other. */
export function drainFindings(
  routes: readonly RouteJson[],
  { Pauses, Unplaced, Images }: LossJson,
  { stopBlocked }: DrainFlags,
): GuardFindingJson[] {
  return Pauses.flatMap(({ ServiceID, Service, Resumes, Remedy }) => {
    const sites = routes.filter(
      (route) =>
        route.ServiceID === ServiceID && route.Port !== 0 && !route.Problem && !route.Maintenance,
    );
    const causes = Unplaced.flatMap((risk) => (risk.ServiceID === ServiceID ? risk.Cause : []));
    // The forecast is for a dead host. A drained one still hands over its images and volumes, or keeps their tasks.
    const staysDown =
      causes.length === 0
        ? !Images.some(({ Services }) => Services.includes(Service))
        : causes.every(
            (cause) =>
              cause === "no-node" ||
              cause === "restart-policy" ||
              (stopBlocked && cause === "host-path"),
          );
    if (Resumes || !staysDown || sites[0] === undefined) return [];
    const names = fewNames(sites.map(({ Host, Path }) => Host + Path));
    const Text = `no other node takes the last task of service ${Service}, so visitors of ${names} get 503`;
    return { Kind: "last-task", Stack: sites[0].Stack, Text, Advice: Remedy };
  });
}
