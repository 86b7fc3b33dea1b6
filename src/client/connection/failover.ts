import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import { ApiError, hasStatus } from "../routes/api-error.ts";
import type { Endpoint, KnownCluster } from "./endpoint.ts";
import { HostSearch, type SearchDeps } from "./host-search.ts";
import { learnCluster } from "./known-cluster.ts";
import type { Link } from "./link.ts";
import type { Way } from "./transport.ts";

/** A read fails when it has lost its host so often. */
const triesMax = 3;

export interface Request<T> {
  /** Only a read is repeated. A "plain-read" has no credentials, so it need not wait to hear who the daemon is. */
  readonly kind: "plain-read" | "read" | "write";
  readonly signal?: AbortSignal | undefined;
  send(way: Way): Promise<T>;
}

export interface FailoverDeps extends SearchDeps {
  /** Never rejects. */
  remember(before: Endpoint, cluster: KnownCluster | undefined): Promise<void>;
}

interface Search {
  /** The first link that was opened. */
  readonly first: Promise<Link>;
  readonly found: Promise<Link>;
  readonly abandoned: AbortController;
  waiters: number;
}

/** Sends each request to a host that works, and keeps what is known of the cluster fresh (decision 0151). */
export class Failover {
  readonly hosts: HostSearch;
  readonly #deps: FailoverDeps;
  #search: Search | undefined;
  #remembered = Promise.resolve();
  #hasSeenMember = false;

  constructor(endpoint: Endpoint, deps: FailoverDeps) {
    this.hosts = new HostSearch(endpoint, deps);
    this.#deps = deps;
  }

  async run<T>(request: Request<T>): Promise<T> {
    for (let tries = 1; ; tries += 1) {
      const { link, answer } = await this.#begin(request);
      try {
        return await answer;
      } catch (error) {
        if (request.signal?.aborted) throw error;
        this.#doubtOlder(link, error);
        const isLost = link.failure !== undefined && !(error instanceof ApiError);
        if (request.kind === "write") throw isLost ? unanswered(link.failure) : error;
        const mayRepeat = tries < triesMax && !this.#deps.interrupted?.aborted;
        if (!mayRepeat || !(isLost || (await this.#hasBetter(link, error)))) throw error;
      } finally {
        await this.#learn(link);
      }
    }
  }

  async #begin<T>({ kind, signal, send }: Request<T>): Promise<{ link: Link; answer: Promise<T> }> {
    const { current } = this.hosts;
    if (current && this.hosts.isGood(current)) return { link: current, answer: send(current) };
    const search = this.#searching();
    const found = this.#await(search, signal);
    const first = await Promise.race([search.first, found]);
    // Sending before the beacon has come saves a round trip. The answer counts only if that host is chosen.
    const mayGoEarly = kind === "plain-read" && !first.beacon && !first.isOlder && !first.failure;
    const early = mayGoEarly ? send(first) : undefined;
    early?.catch(() => {});
    let link: Link | undefined;
    try {
      link = await found;
    } finally {
      if (early && link !== first && !signal?.aborted)
        first.close(new ClusterError("UNAVAILABLE", `${first.host} was passed over`));
    }
    await this.#learn(link);
    return { link, answer: early && link === first && !link.isOlder ? early : send(link) };
  }

  #searching(): Search {
    if (this.#search?.abandoned.signal.aborted === false) return this.#search;
    const abandoned = new AbortController();
    let onOpen = (_: Link): void => {};
    const first = new Promise<Link>((resolve) => {
      onOpen = resolve;
    });
    const find = () => this.hosts.find(onOpen, abandoned.signal).finally(() => abandoned.abort());
    const found = this.#search?.found.then(find, find) ?? find();
    this.#search = { first, found, abandoned, waiters: 0 };
    return this.#search;
  }

  // A search that nobody waits for would keep the program from ending.
  #await(search: Search, signal?: AbortSignal): Promise<Link> {
    search.waiters += 1;
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        search.waiters -= 1;
        if (search.waiters === 0) search.abandoned.abort();
        reject(new ClusterError("UNAVAILABLE", `${this.hosts.endpoint.host} has not answered yet`));
      };
      search.found
        .then(resolve, reject)
        .finally(() => signal?.removeEventListener("abort", onAbort));
      if (signal?.aborted) onAbort();
      else signal?.addEventListener("abort", onAbort, { once: true });
    });
  }

  async #hasBetter(link: Link, error: unknown): Promise<boolean> {
    if (!hasStatus(error, 500, 503) || this.hosts.isGood(link)) return false;
    const other = await this.#await(this.#searching()).catch(() => link);
    return other.host !== link.host && this.hosts.isGood(other);
  }

  // An older daemon sends no beacons, so only a request shows that it is gone or demoted.
  #doubtOlder(link: Link, error: unknown): void {
    if (!link.isOlder || !this.hosts.namesCluster) return;
    if (isClusterError(error, "UNAVAILABLE") || hasStatus(error, 503))
      link.close(new ClusterError("UNAVAILABLE", errorMessage(error)));
  }

  async #learn({ host, beacon }: Link): Promise<void> {
    const { endpoint, namesCluster } = this.hosts;
    this.#hasSeenMember ||= beacon?.Role === "manager";
    if (!beacon || !namesCluster || !this.#hasSeenMember) return;
    const cluster = learnCluster(endpoint, host, beacon);
    if (
      JSON.stringify(cluster) !== JSON.stringify(endpoint.cluster) &&
      host === this.hosts.current?.host
    ) {
      this.hosts.endpoint = { ...endpoint, cluster };
      this.#remembered = this.#remembered.then(() => this.#deps.remember(endpoint, cluster));
    }
    await this.#remembered;
  }
}

function unanswered(cause: unknown): Error {
  const text = `${errorMessage(cause)}\nThe request may or may not have been carried out, and was not sent again. Check that before you repeat the command.`;
  return new ClusterError("UNAVAILABLE", text, { cause });
}
