import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { HeldPort } from "../../gen/skep/HeldPort.ts";
import type { ProbeOrder } from "../../gen/skep/ProbeOrder.ts";
import type { ProbeResult } from "../../gen/skep/ProbeResult.ts";
import type { ReportProbesRequest } from "../../gen/skep/ReportProbesRequest.ts";

/** How long nodes have for their reports. It must be shorter than a call of the control API may take. */
const reportsTimeoutMs = 14_000;
/** The creation of a service waits for a survey, so slow nodes are left out. */
const surveyTimeoutMs = 1_000;
/** Longer texts in a node's results are cut. */
const textMax = 200;

/** What one node is asked to do. */
export type Order = Omit<ProbeOrder, "id" | "ports">;
type Results = Map<string, readonly ProbeResult[]>;

interface Round {
  readonly id: string;
  /** The orders of the nodes that have not reported yet. */
  readonly open: Map<string, Order>;
  readonly ports: string[];
  readonly reports: Map<string, ReportProbesRequest>;
  readonly finish: () => void;
}

/** Hands probes to the sessions of nodes and collects their results, for one check at a time. */
export class ProbeOrders {
  readonly #deps: { readonly clock: Clock; readonly random: Random };
  readonly #wakeSession: (nodeId: string) => void;
  #round: Round | undefined;
  /** Settles when the current survey has ended. */
  #survey: Promise<unknown> | undefined;

  constructor(
    deps: { readonly clock: Clock; readonly random: Random },
    wakeSession: (nodeId: string) => void,
  ) {
    this.#deps = deps;
    this.#wakeSession = wakeSession;
  }

  /** Takes orders by node id, and resolves with the results of the nodes that have reported in time. */
  async run(orders: ReadonlyMap<string, Order>): Promise<Results> {
    if (this.#survey !== undefined) await this.#survey;
    const reports = await this.#collect(orders, [], reportsTimeoutMs);
    return new Map([...reports].map(([nodeId, { results }]) => [nodeId, results.map(bounded)]));
  }

  /** The programs that use these ports, by node id. Empty while another check or survey is running. */
  async survey(nodeIds: readonly string[], ports: string[]): Promise<Map<string, HeldPort[]>> {
    if (this.#round !== undefined) return new Map();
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
  ): Promise<Round["reports"]> {
    if (this.#round !== undefined) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        "another check of the networks is running: try again in a few seconds",
      );
    }
    const { clock, random } = this.#deps;
    const reports: Round["reports"] = new Map();
    if (orders.size === 0) return reports;
    const timer = clock.setTimer(timeoutMs, () => this.#round?.finish());
    await new Promise<void>((finish) => {
      this.#round = { id: newId(random), open: new Map(orders), ports, reports, finish };
      for (const nodeId of orders.keys()) this.#wakeSession(nodeId);
    });
    timer.cancel();
    this.#round = undefined;
    return reports;
  }

  /** The part of the node's session message that asks it to probe; empty if there is nothing to do. */
  orderFor(nodeId: string): { probeOrder?: ProbeOrder } {
    const order = this.#round?.open.get(nodeId);
    return this.#round && order
      ? { probeOrder: { id: this.#round.id, ports: this.#round.ports, ...order } }
      : {};
  }

  /** Ignores a report that is late, or does not fit the node's order. */
  report(nodeId: string, report: ReportProbesRequest): void {
    const { orderId, results } = report;
    const round = this.#round;
    if (round?.id !== orderId || round.open.get(nodeId)?.probes.length !== results.length) return;
    round.open.delete(nodeId);
    round.reports.set(nodeId, report);
    if (round.open.size === 0) round.finish();
  }
}

function isShort({ port, address, program }: HeldPort): boolean {
  return port.length + address.length + program.length <= textMax;
}

function bounded(result: ProbeResult): ProbeResult {
  const { error, wrongRoute } = result;
  return { ...result, error: error.slice(0, textMax), wrongRoute: wrongRoute.slice(0, textMax) };
}
