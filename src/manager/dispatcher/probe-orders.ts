import { failedPrecondition } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { HeldPort } from "../../gen/skep/HeldPort.ts";
import type { ProbeOrder } from "../../gen/skep/ProbeOrder.ts";
import type { ProbeResult } from "../../gen/skep/ProbeResult.ts";
import type { ReportProbesRequest } from "../../gen/skep/ReportProbesRequest.ts";
import type { TunnelTrialResult } from "../../gen/skep/TunnelTrialResult.ts";
import type { NodeRpc } from "./node-rpc.ts";

/** How long nodes have for their reports. It must be shorter than a call of the control API may take. */
const reportsTimeoutMs = 14_000;
/** The creation of a service waits for a survey, so slow nodes are left out. */
const surveyTimeoutMs = 1_000;
const tunnelTimeoutMs = 10_000;
/** Longer texts in a node's results are cut. */
const textMax = 200;

/** What one node is asked to do. */
export type Order = Omit<ProbeOrder, "id" | "ports">;
type Results = Map<string, readonly ProbeResult[]>;

/** Hands probes to the sessions of nodes and collects their results, for one check at a time. */
export class ProbeOrders {
  readonly #nodes: NodeRpc;
  readonly #random: Random;
  /** Settles when the current survey has ended. */
  #survey: Promise<unknown> | undefined;

  constructor(nodes: NodeRpc, random: Random) {
    this.#nodes = nodes;
    this.#random = random;
  }

  /** Takes orders by node id, and resolves with the results of the nodes that have reported in time. */
  async run(orders: ReadonlyMap<string, Order>): Promise<Results> {
    if (this.#survey !== undefined) await this.#survey;
    const reports = await this.#collect(orders, [], reportsTimeoutMs);
    return new Map([...reports].map(([nodeId, { results }]) => [nodeId, results.map(bounded)]));
  }

  /** Takes "ip:port" of WireGuard by node id, and resolves with the results of the nodes that have reported in time. */
  async tryTunnel(
    byNode: ReadonlyMap<string, string>,
    needsIpv6: boolean,
  ): Promise<Map<string, TunnelTrialResult>> {
    if (this.#survey !== undefined) await this.#survey;
    const ends = [...byNode.values()];
    const orders = new Map(
      [...byNode.keys()].map((id, own) => [
        id,
        { probes: [], trial: null, tunnel: { ends, own, needsIpv6 } },
      ]),
    );
    const results = new Map<string, TunnelTrialResult>();
    for (const [id, { tunnel }] of await this.#collect(orders, [], tunnelTimeoutMs)) {
      if (tunnel) results.set(id, { ...tunnel, obstacle: tunnel.obstacle.slice(0, textMax) });
    }
    return results;
  }

  /** The programs that use these ports, by node id. Empty while another check or survey is running. */
  async survey(nodeIds: readonly string[], ports: string[]): Promise<Map<string, HeldPort[]>> {
    if (this.#nodes.openRounds("probes") > 0) return new Map();
    const survey = this.#collect(
      new Map(nodeIds.map((id) => [id, { probes: [], trial: null }])),
      ports,
      surveyTimeoutMs,
    );
    this.#survey = survey;
    const reports = await survey;
    this.#survey = undefined;
    return new Map(
      [...reports].map(([nodeId, { heldPorts }]) => [nodeId, heldPorts.filter(isShort)]),
    );
  }

  async #collect(
    orders: ReadonlyMap<string, Order>,
    ports: string[],
    timeoutMs: number,
  ): Promise<Map<string, ReportProbesRequest>> {
    if (this.#nodes.openRounds("probes") > 0) {
      throw failedPrecondition(
        "another check of the networks is running: try again in a few seconds",
      );
    }
    const id = newId(this.#random);
    const given = [...orders].map(([nodeId, order]) => [nodeId, { ...order, id, ports }] as const);
    const reports = await this.#nodes.ask({ kind: "probes", id, timeoutMs }, given);
    return new Map(
      [...reports].filter(
        ([nodeId, { results }]) => results.length === orders.get(nodeId)?.probes.length,
      ),
    );
  }
}

function isShort({ port, address, program }: HeldPort): boolean {
  return port.length + address.length + program.length <= textMax;
}

function bounded(result: ProbeResult): ProbeResult {
  const { error, wrongRoute } = result;
  return { ...result, error: error.slice(0, textMax), wrongRoute: wrongRoute.slice(0, textMax) };
}
