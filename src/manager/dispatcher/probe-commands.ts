import { failedPrecondition } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { HeldPort } from "../../gen/skep/HeldPort.ts";
import type { ProbeOrder } from "../../gen/skep/ProbeOrder.ts";
import type { ProbeResult } from "../../gen/skep/ProbeResult.ts";
import type { ReportProbesRequest } from "../../gen/skep/ReportProbesRequest.ts";
import type { TunnelTrialResult } from "../../gen/skep/TunnelTrialResult.ts";
import type { NodeRpc } from "./node-rpc.ts";

/** Timeouts for the two steps of a round. Their sum must be shorter than the control API's usual call timeout. */
const prepareTimeoutMs = 2_500;
const reportsTimeoutMs = 14_000;
export const roundMaxMs = prepareTimeoutMs + reportsTimeoutMs;
/** Short, because service creation blocks on the port scan. Slow nodes are skipped. */
const portScanTimeoutMs = 1_000;
const tunnelTimeoutMs = 10_000;
/** Maximum length of the strings in a node's results. */
const textMax = 200;

/** What one node is asked to do. `trial` is an optional temporary network on which to run the probes. */
export type ProbeCommand = Omit<ProbeOrder, "id" | "ports">;
type Results = Map<string, readonly ProbeResult[]>;

/** Sends network probe commands to nodes and collects the results. Only one check runs at a time. */
export class ProbeCommands {
  readonly #nodes: NodeRpc;
  readonly #random: Random;
  /** Settles when the current port scan has finished. */
  #portScan: Promise<unknown> | undefined;

  constructor(nodes: NodeRpc, random: Random) {
    this.#nodes = nodes;
    this.#random = random;
  }

  /**
   * Has the nodes set up the commands' temporary network, so that no probe arrives before its target exists. Resolves
   * with the ids of the nodes that confirm in time.
   */
  async prepare(commands: ReadonlyMap<string, ProbeCommand>): Promise<Set<string>> {
    if (this.#portScan !== undefined) await this.#portScan;
    const setups = [...commands].flatMap(([nodeId, { trial }]): [string, ProbeCommand][] =>
      trial ? [[nodeId, { probes: [], trial }]] : [],
    );
    return new Set((await this.#collect(new Map(setups), [], prepareTimeoutMs)).keys());
  }

  /** Sends the commands, keyed by node id, and resolves with the results of the nodes that report in time. */
  async run(commands: ReadonlyMap<string, ProbeCommand>): Promise<Results> {
    if (this.#portScan !== undefined) await this.#portScan;
    const reports = await this.#collect(commands, [], reportsTimeoutMs);
    return new Map(
      [...reports].map(([nodeId, { results }]) => [nodeId, results.map(truncateResult)]),
    );
  }

  /**
   * Tests WireGuard connectivity between nodes. `byNode` maps node ids to WireGuard endpoints ("ip:port"). Resolves
   * with the results of the nodes that report in time.
   */
  async preflightTunnel(
    byNode: ReadonlyMap<string, string>,
    needsIpv6: boolean,
  ): Promise<Map<string, TunnelTrialResult>> {
    if (this.#portScan !== undefined) await this.#portScan;
    const endpoints = [...byNode.values()];
    const commands = new Map(
      [...byNode.keys()].map((id, ownIndex) => [
        id,
        { probes: [], trial: null, tunnel: { ends: endpoints, own: ownIndex, needsIpv6 } },
      ]),
    );
    const results = new Map<string, TunnelTrialResult>();
    for (const [id, { tunnel }] of await this.#collect(commands, [], tunnelTimeoutMs)) {
      // `obstacle` is the reason why the node cannot set up the tunnel.
      if (tunnel) results.set(id, { ...tunnel, obstacle: tunnel.obstacle.slice(0, textMax) });
    }
    return results;
  }

  /** Finds the host processes that use these ports, by node id. Empty while another check or scan is running. */
  async scanPorts(nodeIds: readonly string[], ports: string[]): Promise<Map<string, HeldPort[]>> {
    if (this.#nodes.openRounds("probes") > 0) return new Map();
    const scan = this.#collect(
      new Map(nodeIds.map((id) => [id, { probes: [], trial: null }])),
      ports,
      portScanTimeoutMs,
    );
    this.#portScan = scan;
    const reports = await scan;
    this.#portScan = undefined;
    return new Map(
      [...reports].map(([nodeId, { heldPorts }]) => [nodeId, heldPorts.filter(isShort)]),
    );
  }

  async #collect(
    commands: ReadonlyMap<string, ProbeCommand>,
    ports: string[],
    timeoutMs: number,
  ): Promise<Map<string, ReportProbesRequest>> {
    if (this.#nodes.openRounds("probes") > 0) {
      throw failedPrecondition(
        "another check of the networks is running: try again when it has ended",
      );
    }
    const id = newId(this.#random);
    const requests = [...commands].map(
      ([nodeId, command]) => [nodeId, { ...command, id, ports }] as const,
    );
    const reports = await this.#nodes.request({ kind: "probes", id, timeoutMs }, requests);
    // Discard malformed reports, which do not have exactly one result per probe.
    return new Map(
      [...reports].filter(
        ([nodeId, { results }]) => results.length === commands.get(nodeId)?.probes.length,
      ),
    );
  }
}

function isShort({ port, address, program }: HeldPort): boolean {
  return port.length + address.length + program.length <= textMax;
}

function truncateResult(result: ProbeResult): ProbeResult {
  const { error, wrongRoute } = result;
  return { ...result, error: error.slice(0, textMax), wrongRoute: wrongRoute.slice(0, textMax) };
}
