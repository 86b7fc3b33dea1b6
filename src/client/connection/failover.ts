import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import { ApiError, hasStatus } from "../routes/api-error.ts";
import type { Endpoint, KnownCluster } from "./endpoint.ts";
import { HostSearch, type SearchDeps } from "./host-search.ts";
import { learnCluster } from "./known-cluster.ts";
import type { Link } from "./link.ts";
import type { DaemonTarget } from "./transport.ts";

/** The maximum number of attempts for a read. */
const triesMax = 3;

export interface Request<T> {
  /**
   * Only reads are retried. A "plain-read" carries no credentials, so it may be sent before the daemon's swarm is
   * verified.
   */
  readonly kind: "plain-read" | "read" | "write";
  readonly signal?: AbortSignal | undefined;
  send(target: DaemonTarget): Promise<T>;
}

export interface FailoverDeps extends SearchDeps {
  /** Saves the discovered cluster in the context. Never rejects. */
  remember(before: Endpoint, cluster: KnownCluster | undefined): Promise<void>;
}

interface Search {
  /** The first link that was opened. */
  readonly first: Promise<Link>;
  readonly found: Promise<Link>;
  /** Aborted when the search has finished, or nobody waits for it any more. */
  readonly ended: AbortController;
  waiters: number;
}

/**
 * Sends each request over a link (a multiplexed connection) to a healthy host, and keeps the list of managers up to
 * date (decision 0151).
 */
export class Failover {
  readonly hosts: HostSearch;
  readonly #deps: FailoverDeps;
  #search: Search | undefined;
  #pendingSave = Promise.resolve();
  /**
   * Whether any daemon has reported to this command that it is a manager. Only then may a daemon that is in no swarm
   * mean that the command has dissolved the swarm, rather than that the host was reinstalled.
   */
  #hasSeenManager = false;

  constructor(endpoint: Endpoint, deps: FailoverDeps) {
    this.hosts = new HostSearch(endpoint, deps);
    this.#deps = deps;
  }

  async run<T>(request: Request<T>): Promise<T> {
    for (let tries = 1; ; tries += 1) {
      const { link, response } = await this.#send(request);
      try {
        return await response;
      } catch (error) {
        if (request.signal?.aborted) throw error;
        this.#closeFailedPlainLink(link, error);
        const isLost = link.failure !== undefined && !(error instanceof ApiError);
        if (request.kind === "write") throw isLost ? unknownOutcomeError(link.failure) : error;
        const mayRepeat = tries < triesMax && !this.#deps.interrupted?.aborted;
        if (!mayRepeat) throw error;
        if (!isLost && !(await this.#hasHealthierHost(link, error, request.signal))) throw error;
      } finally {
        await this.#updateKnownCluster(link);
      }
    }
  }

  async #send<T>({
    kind,
    signal,
    send,
  }: Request<T>): Promise<{ link: Link; response: Promise<T> }> {
    const { current } = this.hosts;
    if (current && this.hosts.isGood(current)) return { link: current, response: send(current) };
    const search = this.#startOrJoinSearch();
    const found = this.#awaitSearch(search, signal);
    const first = await Promise.race([search.first, found]);
    // Send speculatively, before the daemon has reported its status, to save a round trip. The response is used only if
    // that host is chosen, and its link is multiplexed.
    const maySpeculate = kind === "plain-read" && !first.status && !first.isPlain && !first.failure;
    const speculative = maySpeculate ? send(first) : undefined;
    speculative?.catch(() => {});
    let link: Link | undefined;
    try {
      link = await found;
    } finally {
      if (speculative && link !== first && !signal?.aborted)
        first.close(new ClusterError("UNAVAILABLE", `${first.host} was passed over`));
    }
    await this.#updateKnownCluster(link);
    const canUseSpeculative = speculative && link === first && !link.isPlain;
    return { link, response: canUseSpeculative ? speculative : send(link) };
  }

  #startOrJoinSearch(): Search {
    if (this.#search?.ended.signal.aborted === false) return this.#search;
    const ended = new AbortController();
    const { promise: first, resolve: onOpen } = Promise.withResolvers<Link>();
    const find = () => this.hosts.find(onOpen, ended.signal).finally(() => ended.abort());
    // Only one search may run at a time, so start after the previous one has settled.
    const found = this.#search?.found.then(find, find) ?? find();
    this.#search = { first, found, ended, waiters: 0 };
    return this.#search;
  }

  // Aborts the search when its last waiter gives up, since it would keep the process alive.
  #awaitSearch(search: Search, signal?: AbortSignal): Promise<Link> {
    search.waiters += 1;
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        search.waiters -= 1;
        if (search.waiters === 0) search.ended.abort();
        reject(new ClusterError("UNAVAILABLE", `${this.hosts.endpoint.host} has not answered yet`));
      };
      search.found
        .then(resolve, reject)
        .finally(() => signal?.removeEventListener("abort", onAbort));
      if (signal?.aborted) onAbort();
      else signal?.addEventListener("abort", onAbort, { once: true });
    });
  }

  async #hasHealthierHost(link: Link, error: unknown, signal?: AbortSignal): Promise<boolean> {
    if (!hasStatus(error, 500, 503) || this.hosts.isGood(link)) return false;
    const other = await this.#awaitSearch(this.#startOrJoinSearch(), signal).catch(() => link);
    return other.host !== link.host && this.hosts.isGood(other);
  }

  // A plain link gets no status updates, so only a failed request reveals that its daemon is gone or demoted.
  #closeFailedPlainLink(link: Link, error: unknown): void {
    if (!link.isPlain || !this.hosts.isClusterEndpoint) return;
    if (isClusterError(error, "UNAVAILABLE") || hasStatus(error, 503))
      link.close(new ClusterError("UNAVAILABLE", errorMessage(error)));
  }

  async #updateKnownCluster({ host, status }: Link): Promise<void> {
    // A single host that was named without a context, as with `-H`, has no list of managers to update.
    const { endpoint, isClusterEndpoint } = this.hosts;
    this.#hasSeenManager ||= status?.Role === "manager";
    if (!status || !isClusterEndpoint || !this.#hasSeenManager) return;
    const cluster = learnCluster(endpoint, host, status);
    const hasChanged = JSON.stringify(cluster) !== JSON.stringify(endpoint.cluster);
    if (hasChanged && host === this.hosts.current?.host) {
      this.hosts.endpoint = { ...endpoint, cluster };
      this.#pendingSave = this.#pendingSave.then(() => this.#deps.remember(endpoint, cluster));
    }
    await this.#pendingSave;
  }
}

function unknownOutcomeError(cause: unknown): Error {
  const text = `${errorMessage(cause)}\nThe request may or may not have been carried out, and was not sent again. Check that before you repeat the command.`;
  return new ClusterError("UNAVAILABLE", text, { cause });
}
