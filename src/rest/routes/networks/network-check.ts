import type { NetworkCheckJson } from "../../../api/wire/network-check.ts";
import { sleep } from "../../../base/clock.ts";
import { timestampMs } from "../../../model/time.ts";
import { badRequest } from "../../http/http-error.ts";
import { ok, type Reply } from "../../http/reply.ts";
import type { RestContext, RestRequest } from "../../http/request.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { findNetwork } from "./find-network.ts";

/** For this long after a join, the node's tunnel and networks may still be coming up. */
const settleMs = 10_000;
const pauseMs = 2_000;

/** POST /networks/check?network=NAME, which is not part of Docker's API. It probes one overlay network, or all. */
export async function checkNetworks({ query }: RestRequest, context: RestContext): Promise<Reply> {
  const name = query.get("network") ?? "";
  const found = name === "" ? undefined : await findNetwork(context, name, "");
  if (found?.kind === "local") {
    throw badRequest(`network ${name} belongs to this node alone: name an overlay network`);
  }
  const ref = found?.network.id ?? "";
  const { paths, problems, omitted } = await checkSettled(context, ref);
  const response: NetworkCheckJson = {
    Paths: paths.map((path) => ({
      Network: path.network,
      Nodes: path.nodes,
      Probes: path.probes,
      Sent: path.sent,
      Received: path.received,
      LatencyMs: path.latencyMs,
      PathMTU: path.pathMtu,
    })),
    Problems: problems.map(({ kind, problem, remedy }) => ({
      Kind: kind,
      Problem: problem,
      Remedy: remedy,
    })),
    Omitted: omitted,
  };
  return ok(response);
}

// The first probes of a node that has just joined are lost, so problems count only if a later check has them too.
async function checkSettled({ backend: { cluster }, clock }: RestContext, ref: string) {
  const startedAtMs = clock.now();
  const check = () => cluster.checkNetwork({ ref, waitsForRounds: true });
  const first = await check();
  if (first.problems.length === 0) return first;
  const { nodes } = await cluster.listNodes({ filters: noFilters });
  const isNew = nodes.some(({ meta }) => startedAtMs - timestampMs(meta?.createdAt) < settleMs);
  if (!isNew) return first;
  await sleep(clock, pauseMs);
  return await check();
}
