import type { Clock } from "../../../../base/clock.ts";
import { compareNames } from "../../../../base/lists.ts";
import type { Forecast } from "../../../../gen/skep/Forecast.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { NodeForecast } from "../../../../gen/skep/NodeForecast.ts";
import { resolve } from "../../../../manager/common/resolve.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import { type NodeInfo, nodeInfoOf } from "../../../../scheduler/node-info.ts";
import { Slice } from "../../../../scheduler/slice.ts";
import { stillCopy } from "../../../../store/still-copy.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { type Expiry, expiryText, nodeExpiries, rootExpiries } from "../detection/expiries.ts";
import { addressRisks, type SiteAddresses } from "./address-risks.ts";
import { duplicateVolumeRisks } from "./duplicate-volumes.ts";
import { imageRisks } from "./image-risks.ts";
import { simulateNodeLoss } from "./lose-node.ts";
import { availabilityRisks, quorumRisk } from "./node-risks.ts";
import { policyRisks, readRestores, withFencedServices } from "./restore-risks.ts";
import { serviceRisks, soleHosts } from "./service-risks.ts";
import { siteExpiries } from "./site-expiries.ts";
import { volumeRisks } from "./volume-risks.ts";

const sliceMs = 2;
/** How far ahead the check warns of certificate expiry. This is earlier than the problem list does. */
const soonMs = 30 * 86_400_000;

export interface ForecastRequest {
  /** The id or hostname of one node; "" for all. */
  readonly node: string;
  readonly sites: SiteAddresses;
}

/** Predicts the impact of losing each host, without blocking the event loop. Throws NOT_FOUND for an unknown node. */
export async function forecast(
  view: StoreView,
  request: ForecastRequest,
  clock: Clock,
): Promise<Forecast> {
  const slice = new Slice(clock, sliceMs);
  const steps = forecastSteps(view, request, clock.now());
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.isTimeUp()) await slice.pause();
  }
}

/**
 * The forecast as a generator that yields between short steps. Cluster-wide data is computed once, so the cost per host
 * is roughly proportional to its number of tasks.
 */
export function* forecastSteps(
  live: StoreView,
  request: ForecastRequest,
  nowMs: number,
): Generator<void, Forecast> {
  // Take a snapshot, because the store keeps changing between steps. `scratch()` opens a throwaway transaction on it.
  const { view, scratch } = yield* stillCopy(live);
  const all = [...view.all("node")].sort((a, b) => (a.id < b.id ? -1 : 1));
  const selected = request.node === "" ? all : [resolve(view, "node", request.node)];
  const infos: NodeInfo[] = [];
  for (const node of all) {
    infos.push(nodeInfoOf(node, view.tasksOfNode(node.id)));
    yield;
  }
  const agreedMs = agreedNowMs(view, nowMs);
  const imagesOn = yield* imageRisks(view, nowMs);
  const soleHostOf = yield* soleHosts(view);
  const nodes: NodeForecast[] = [];
  for (const node of selected) {
    const images = imagesOn.get(node.id) ?? [];
    const baseForecast = {
      nodeId: node.id,
      hostname: hostnameOf(node),
      quorum: withFencedServices(view, quorumRisk(view, node)),
      ...availabilityRisks(view, node),
      duplicateVolumes: duplicateVolumeRisks(view, node),
      restorePolicies: isDown(node) ? [] : yield* policyRisks(view, node, images, nowMs),
    };
    yield;
    if (isDown(node)) {
      nodes.push({
        ...baseForecast,
        pauses: [],
        unplaced: [],
        images: [],
        addresses: [],
        volumes: [],
        localVolumes: [],
      });
      continue;
    }
    const simulated = scratch();
    const outcome = yield* simulateNodeLoss(simulated, node, infos, nowMs);
    const restores = yield* readRestores(simulated, node, { ...baseForecast, images }, nowMs);
    const checksDrain = request.node !== ""; // Only a forecast for a single node says what would block its drain.
    nodes.push({
      ...baseForecast,
      ...(yield* serviceRisks({ view, node, outcome, images, soleHostOf, restores })),
      ...(yield* volumeRisks(view, node, agreedMs, checksDrain, restores)),
      images,
      addresses: addressRisks(simulated, node, request.sites),
    });
  }
  nodes.sort((a, b) => compareNames(a.hostname, b.hostname));
  return { nodes, expiries: yield* expiryRisks(view, selected, agreedMs) };
}

function* expiryRisks(
  view: StoreView,
  nodes: readonly Node[],
  nowMs: number,
): Generator<void, Forecast["expiries"]> {
  const expiries: Expiry[] = [...rootExpiries(view), ...siteExpiries(view, nowMs)];
  for (const node of nodes) {
    yield;
    expiries.push(...nodeExpiries(node, nowMs));
  }
  return expiries
    .filter(({ atMs }) => atMs - nowMs <= soonMs)
    .sort((a, b) => a.atMs - b.atMs)
    .map((expiry) => ({
      risk: { text: expiryText(expiry, nowMs), remedy: expiry.remedy },
      expiresAt: toTimestamp(expiry.atMs),
    }));
}
