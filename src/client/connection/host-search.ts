import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import {
  type Candidate,
  nextStep,
  nextVotingStep,
  noHostText,
  rateHost,
  slowHostMs,
} from "./choose-host.ts";
import { type Endpoint, parseAddress, splitHosts } from "./endpoint.ts";
import { hostsToTry, managerAddresses } from "./known-cluster.ts";
import { Link } from "./link.ts";
import { openTransport } from "./open-transport.ts";
import { pollLinkStatus, type StatusApi, unknownLinkStatus } from "./polled-status.ts";
import type { DaemonTarget } from "./transport.ts";

/** Backoff before retrying a failed host, if there are others. `ufw limit` allows five logins in 30 seconds. */
const backoffMs = 7000;
/** While waiting for links, how often to check for cancellation and for hosts that have become slow. */
const recheckMs = 250;
const loginSecondsMax = 45;
/** Leaves time to answer ssh's prompts. */
const interactiveLoginSecondsMax = 120;

export interface SearchDeps {
  readonly clock: Clock;
  /** Whether ssh can prompt for a passphrase or host key. */
  readonly hasTerminal: boolean;
  readonly interrupted?: AbortSignal | undefined;
  warn(text: string): void;
  apiOf(target: DaemonTarget): StatusApi;
}

/** Owns a command's links (one connection per host), and finds the best one. Only one search may run at a time. */
export class HostSearch {
  /** Updated as the cluster ID and managers are discovered. */
  endpoint: Endpoint;
  current: Link | undefined;
  readonly #deps: SearchDeps;
  readonly #links = new Map<string, Link>();
  /**
   * The links opened by this search, and whether a failure is final. In batch mode it is not, since ssh may succeed
   * with a prompt.
   */
  readonly #opened = new Map<Link, boolean>();
  readonly #slow = new WeakSet<Link>();
  #wake = (): void => {};

  constructor(endpoint: Endpoint, deps: SearchDeps) {
    this.endpoint = endpoint;
    this.#deps = deps;
  }

  /** Whether the endpoint refers to a cluster. False for a single host without a context. */
  get isClusterEndpoint(): boolean {
    const { context, cluster, host } = this.endpoint;
    return context !== undefined || cluster !== undefined || splitHosts(host).length > 1;
  }

  isGood({ failure, status }: Link): boolean {
    return !failure && status !== undefined && rateHost(this.endpoint, status).state === "good";
  }

  /** Throws UNAVAILABLE if no host is usable, and FAILED_PRECONDITION if the hosts belong to different swarms. */
  async find(onOpen: (link: Link) => void, abandoned: AbortSignal): Promise<Link> {
    const { interrupted, clock } = this.#deps;
    // Ignore an earlier Ctrl-C, because a command may still send requests after it.
    const cancelSignals = interrupted?.aborted === false ? [interrupted, abandoned] : [abandoned];
    this.#opened.clear();
    try {
      while (!cancelSignals.some(({ aborted }) => aborted)) {
        const hosts = this.#hosts();
        const candidates = hosts.map((host) => this.#candidate(host, hosts.length));
        // Until the cluster ID is known, the hosts vote on it.
        const isVote = this.endpoint.cluster === undefined && hosts.length > 1;
        const step = (isVote ? nextVotingStep : nextStep)(candidates);
        const link = step.action === "use" ? this.#links.get(step.host) : undefined;
        if (link) return this.#use(link, hosts);
        if (step.action === "fail") throw this.#noHostError(hosts);
        if (step.action === "conflict") throw conflictError(candidates);
        if (step.action === "open") onOpen(await this.#open(step.host));
        else if (step.action === "trust")
          this.endpoint = { ...this.endpoint, cluster: { id: step.clusterId, managers: [] } };
        else {
          const timer = clock.setTimer(recheckMs, () => this.#wake());
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
          timer.cancel();
        }
      }
      throw new ClusterError("CANCELLED", "interrupted");
    } finally {
      for (const link of this.#pending()) {
        link.close(new ClusterError("UNAVAILABLE", this.#describeProblem(link)));
        // A host that merely lost the race needs no backoff.
        if (!this.#slow.has(link)) this.#links.delete(link.host);
      }
    }
  }

  #hosts(): string[] {
    const { cluster, scope } = this.endpoint;
    // Add the managers that the contacted nodes report. Even a demoted node knows them.
    const reported = [...this.#links.values()].flatMap(({ host, status }) =>
      status && scope !== "host" && status.ClusterID === cluster?.id
        ? status.Managers.filter(({ NodeID }) => NodeID !== status.NodeID).flatMap((manager) =>
            managerAddresses(manager, { ...this.endpoint, host }, status),
          )
        : [],
    );
    const hosts = [...new Set([...hostsToTry(this.endpoint), ...reported])];
    // Try a host whose connection was just lost last, unless the command is bound to it.
    const lost = this.current?.failure && !scope ? this.current.host : undefined;
    return hosts.sort((a, b) => Number(a === lost) - Number(b === lost));
  }

  #candidate(host: string, hostCount: number): Candidate {
    const link = this.#links.get(host);
    if (link === undefined) return { host, state: "untried" };
    const { status, failure } = link;
    const ageMs = this.#deps.clock.monotonic() - link.sinceMs;
    const isFromEarlierSearch = !this.#opened.has(link);
    // Reopen old links that failed, and plain ones, which get no status updates.
    if (isFromEarlierSearch && (failure || link.isPlain)) {
      const isBackingOff = hostCount > 1 && !status && ageMs < backoffMs;
      return { host, state: isBackingOff ? "failed" : "untried" };
    }
    if (failure) {
      const isFinal = this.#opened.get(link);
      const mayRetryWithPrompt = !isFinal && this.#pending().length === 0 && !this.#slow.has(link);
      return { host, state: mayRetryWithPrompt ? "untried" : "failed" };
    }
    if (status) return { host, ...rateHost(this.endpoint, status), clusterId: status.ClusterID };
    if (ageMs >= slowHostMs) this.#slow.add(link);
    return { host, state: this.#slow.has(link) ? "slow" : "connecting" };
  }

  async #open(host: string): Promise<Link> {
    const { clock, hasTerminal, apiOf } = this.#deps;
    // Use ssh's batch mode while another login is pending, so that two prompts never appear at once.
    const isBatchMode = hasTerminal && this.#pending().length > 0;
    const transport = await openTransport(parseAddress(host), this.endpoint.tls, isBatchMode);
    const isFirstInteractiveLogin = hasTerminal && !isBatchMode && !this.current;
    const link = new Link(
      { host, transport },
      {
        clock,
        loginSecondsMax: isFirstInteractiveLogin ? interactiveLoginSecondsMax : loginSecondsMax,
        pollStatus: async (target, signal) =>
          this.isClusterEndpoint
            ? pollLinkStatus(apiOf(target), this.endpoint.cluster, signal)
            : unknownLinkStatus,
        onChange: () => this.#wake(),
      },
    );
    this.#links.set(host, link);
    this.#opened.set(link, !isBatchMode);
    return link;
  }

  #use(link: Link, hosts: readonly string[]): Link {
    const expected = this.current ?? this.#links.get(hosts[0] ?? "");
    if (expected && expected.host !== link.host)
      this.#deps.warn(`using ${link.host} instead: ${this.#describeProblem(expected)}`);
    this.current = link;
    return link;
  }

  #pending(): Link[] {
    return [...this.#links.values()].filter(({ status, failure }) => !status && !failure);
  }

  #describeProblem({ host, failure, status }: Link): string {
    const reason = status && rateHost(this.endpoint, status).reason;
    return failure?.message ?? `${host} ${reason ?? "does not answer"}`;
  }

  #noHostError(hosts: readonly string[]): Error {
    const links = hosts.flatMap((host) => this.#links.get(host) ?? []);
    const isAlone = links.length === 1 && (this.endpoint.cluster?.managers.length ?? 0) <= 1;
    if (isAlone && links[0]?.failure) return links[0].failure;
    const lines = links.map((link) => this.#describeProblem(link));
    return new ClusterError("UNAVAILABLE", noHostText(this.endpoint, lines));
  }
}

function conflictError(candidates: readonly Candidate[]): Error {
  const lines = [
    "The hosts belong to different swarms, so nothing was done:",
    ...candidates.flatMap(({ host, clusterId }) =>
      clusterId ? `  ${host} is in ${clusterId}` : [],
    ),
    "Name only the hosts of one, or set SKEP_CLUSTER to its id.",
  ];
  return new ClusterError("FAILED_PRECONDITION", lines.join("\n"));
}
