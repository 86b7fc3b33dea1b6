import type { NodeJson } from "../../../api/wire/node.ts";
import type {
  LossJson,
  NodeCheckJson,
  RiskJson,
  SwarmCheckQuery,
} from "../../../api/wire/swarm-check.ts";
import { must } from "../../../base/assert.ts";
import { withRetry } from "../../../operations/retry-request.ts";
import type { Session } from "../../session.ts";
import { callWithTimeout } from "../examine-hosts.ts";

/** Runs the checks of `skep swarm check`, which forecast the impact of losing each node. */
export async function checkNodes(
  session: Session,
  query: SwarmCheckQuery,
): Promise<readonly NodeCheckJson[]> {
  const check = () =>
    callWithTimeout((options) => session.client.swarm.check({ ...query, ...options }));
  return (await withRetry(session, check)).Nodes;
}

export async function forecastNodeLoss(session: Session, { ID }: NodeJson): Promise<LossJson> {
  const [checked] = await checkNodes(session, { node: ID, brief: true });
  return must(checked, "the node's check").Loss;
}

/** The risks that remain even with a graceful shutdown, and that only the user can fix. */
export function gracefulShutdownRisks({ Addresses, Unplaced }: LossJson): RiskJson[] {
  return [...Addresses, ...Unplaced.filter(({ Cause }) => Cause === "restart-policy")];
}
