import { backoffMs } from "../../../../base/async/backoff.ts";
import { sleep } from "../../../../base/clock.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { durationMs, toTimestamp } from "../../../../model/time.ts";
import { hostOf } from "../journal/about.ts";
import { listProblems } from "../problems/find-problems.ts";
import { noLeaderProblem } from "../problems/node-problems.ts";
import { withTimes } from "../problems/problem-times.ts";
import { Heartbeat, type HeartbeatDeps } from "./heartbeat.ts";
import {
  hasNews,
  inheritedSightings,
  observe,
  planMessage,
  type Sightings,
  sightingsAfter,
  toldAfter,
} from "./plan-message.ts";
import type { postMessage } from "./post-message.ts";
import type { Message } from "./webhook-request.ts";

const lookEveryMsMax = 5_000;
/** The pause after a message that was not delivered doubles up to this. */
const retryMsMax = 300_000;

export interface NotifierDeps extends HeartbeatDeps {
  readonly nodeId: string;
  readonly hasLeader: () => boolean;
  readonly post: typeof postMessage;
}

/** A delivered message, or the reason why it was not. */
interface Outcome {
  readonly url: string;
  readonly message: Message;
  readonly error: string;
}

/**
 * Tells the webhook of problems. The leader tells of the cluster's, and stores what it has told. Every manager tells by
 * itself that it finds no leader, because nothing can be stored then. Without a webhook there is no timer.
 */
export class Notifier {
  readonly #deps: NotifierDeps;
  readonly #stopping = new AbortController();
  #unsubscribe: () => void = () => {};
  #loop: Promise<void> | undefined;
  #ofCluster: Sightings | undefined;
  #own: { sightings: Sightings; told: readonly Problem[] } = { sightings: new Map(), told: [] };
  #unsaved: Outcome | undefined;
  readonly #heartbeat: Heartbeat;
  #retry = { url: "", failures: 0, atMs: 0 };

  constructor(deps: NotifierDeps) {
    this.#deps = deps;
    this.#heartbeat = new Heartbeat(deps);
  }

  start(): void {
    this.#unsubscribe = this.#deps.store.subscribe(() => this.#wake());
    this.#wake();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#unsubscribe();
    await this.#loop;
  }

  #webhook(): Webhook | undefined {
    if (this.#stopping.signal.aborted) return undefined;
    return this.#deps.store.view().cluster()?.webhook ?? undefined;
  }

  #wake(): void {
    if (this.#webhook()) this.#loop ??= this.#run();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    do {
      const everyMs = Math.min(durationMs(this.#webhook()?.after, 0) / 4, lookEveryMsMax);
      await sleep(clock, everyMs, this.#stopping.signal).catch(() => {});
      this.#heartbeat
        .beatIfDue(this.#stopping.signal)
        .catch((err: unknown) => log.debug({ err }, "a heartbeat was left out"));
      if (!this.#webhook()?.url) continue;
      await this.#tellOwn();
      await this.#tellOfCluster().catch((err: unknown) =>
        log.debug({ err }, "the webhook's state cannot be stored now"),
      );
    } while (this.#webhook());
    this.#ofCluster = undefined;
    this.#own = { sightings: new Map(), told: [] };
    this.#loop = undefined;
  }

  async #tellOwn(): Promise<void> {
    const { store, nodeId, hasLeader, clock } = this.#deps;
    const webhook = this.#webhook();
    if (webhook === undefined) return;
    const own = hasLeader()
      ? []
      : withTimes(store.view(), [noLeaderProblem(store.view())], clock.now());
    const problems = own.map((problem) => ({
      ...problem,
      sinceMs: clock.now() - (this.#own.sightings.get(problem.id)?.presentMs ?? 0),
      text: `as manager ${hostOf(store.view(), nodeId)} sees it, ${problem.text}`,
    }));
    const { told } = this.#own;
    const moment = this.#momentOf(webhook, problems, told);
    const sightings = observe(this.#own.sightings, moment);
    this.#own = { sightings, told };
    const news = planMessage(sightings, moment);
    if (!hasNews(news) || !this.#mayPost(webhook)) return;
    if ((await this.#post(webhook, news)) !== "") return;
    this.#own = { sightings: sightingsAfter(sightings, news), told: toldAfter(told, news) };
  }

  async #tellOfCluster(): Promise<void> {
    const { store, isLeader, readBarrier, clock } = this.#deps;
    if (!isLeader()) {
      this.#ofCluster = undefined;
      this.#unsaved = undefined;
      return;
    }
    await this.#save();
    const all = await listProblems(store.view(), clock);
    const webhook = this.#webhook();
    if (webhook === undefined) return;
    const problems = all.filter(({ kind }) => kind !== "webhook");
    const moment = this.#momentOf(webhook, problems, webhook.told);
    const times = store.view().cluster()?.problemTimes?.list ?? [];
    this.#ofCluster ??= inheritedSightings(times, clock.now(), moment.nowMs);
    this.#ofCluster = observe(this.#ofCluster, moment);
    const news = planMessage(this.#ofCluster, moment);
    if ((!hasNews(news) && webhook.error === "") || !this.#mayPost(webhook)) return;
    // A problem that came and went while no message arrived has no message of its own.
    const note = "the webhook works again, and may have missed a problem";
    const message = hasNews(news) ? news : { ...news, note };
    await readBarrier();
    const error = await this.#post(webhook, message);
    if (this.#stopping.signal.aborted && error !== "") return;
    if (error === "") this.#ofCluster = sightingsAfter(this.#ofCluster, news);
    this.#unsaved = { url: webhook.url, message, error };
    await this.#save();
  }

  #momentOf({ after }: Webhook, problems: readonly Problem[], told: readonly Problem[]) {
    return { problems, told, afterMs: durationMs(after, 0), nowMs: this.#deps.clock.monotonic() };
  }

  #mayPost({ url }: Webhook): boolean {
    return url !== this.#retry.url || this.#deps.clock.monotonic() >= this.#retry.atMs;
  }

  async #post(webhook: Webhook, message: Message): Promise<string> {
    const { post, clock, log } = this.#deps;
    const error = await post(webhook, message, this.#deps, this.#stopping.signal);
    const earlier = this.#retry.url === webhook.url ? this.#retry.failures : 0;
    const failures = error === "" ? 0 : earlier + 1;
    const initialMs = Math.min(durationMs(webhook.after, 0), lookEveryMsMax);
    const pauseMs = error === "" ? 0 : backoffMs({ initialMs, maxMs: retryMsMax }, failures);
    this.#retry = { url: webhook.url, failures, atMs: clock.monotonic() + pauseMs };
    if (failures === 1) log.warn({ reason: error }, "the webhook took no message");
    return error;
  }

  /** No further message is sent until the outcome of the last one is stored. */
  async #save(): Promise<void> {
    if (this.#unsaved === undefined) return;
    const { store, clock } = this.#deps;
    const { url, message, error } = this.#unsaved;
    await store.update((tx) => {
      const cluster = tx.cluster();
      const webhook = cluster?.webhook;
      if (!cluster || webhook?.url !== url || (error !== "" && error === webhook.error)) return;
      const delivered = error === "" && {
        told: toldAfter(webhook.told, message),
        deliveredAt: toTimestamp(clock.now()),
      };
      tx.update("cluster", { ...cluster, webhook: { ...webhook, ...delivered, error } });
    });
    this.#unsaved = undefined;
  }
}
