import { backoffMs } from "../../../../base/async/backoff.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { findReceiver, withReceiver } from "../../../../model/alert-receivers.ts";
import { durationMs, toTimestamp } from "../../../../model/time.ts";
import type { OwnAddresses } from "../detection/address-changes.ts";
import { withHiddenProblems } from "../detection/hidden-problems.ts";
import { noLeaderProblem } from "../detection/node-problems.ts";
import { problemId, swarmSubject } from "../detection/problem.ts";
import { withProblemTimes } from "../detection/problem-times.ts";
import { hostOf } from "../journal/about.ts";
import type { HeartbeatDeps } from "./heartbeat.ts";
import { firstIncidents } from "./pagerduty-events.ts";
import {
  type ConditionObservations,
  hasAlertUpdates,
  inheritedObservations,
  type Message,
  observationsAfter,
  observe,
  openAlertsAfter,
  planMessage,
} from "./plan-message.ts";
import type { postMessage } from "./post-message.ts";
import { problemsFor, type StackFacts } from "./route-problems.ts";
import { abandonedAmong, unconfirmedAfter, unconfirmedBefore } from "./unconfirmed-incidents.ts";
import { kindOf } from "./webhook-request.ts";

export const pollIntervalMsMax = 5_000;
/** The maximum backoff after a failed delivery. */
const retryMsMax = 300_000;

export interface AlertDeps extends HeartbeatDeps {
  readonly nodeId: string;
  readonly hasLeader: () => boolean;
  readonly self?: () => OwnAddresses | undefined;
  readonly post: typeof postMessage;
}

/** The swarm's problems, which all receivers share. */
export type ReadProblems = () => Promise<{ all: Problem[]; facts: StackFacts }>;

/** The result of a delivery attempt. `error` is "" on success. */
interface Outcome {
  readonly url: string;
  readonly message: Message;
  readonly error: string;
}

/**
 * Sends the alerts of one receiver. The leader reports cluster problems, and stores the open alerts in `Webhook.told`.
 * Each manager reports the lack of a leader itself and tracks that alert in memory, since the store is not writable
 * then. No other problem can be detected meanwhile, so every receiver gets that one.
 */
export class ReceiverAlerts {
  readonly #name: string;
  readonly #deps: AlertDeps;
  readonly #stopping: AbortSignal;
  #clusterObservations: ConditionObservations | undefined;
  #noLeaderAlert: { observations: ConditionObservations; told: readonly Problem[] } = {
    observations: new Map(),
    told: [],
  };
  /** Whether PagerDuty may have an incident about the lack of a leader, as after a restart of this daemon. */
  #isNoLeaderUnconfirmed = true;
  /** When this manager last had no leader, on the monotonic clock. */
  #noLeaderAtMs: number;
  /** The outcome of the last delivery, until it is in the store. */
  #unsaved: Outcome | undefined;
  #retry = { url: "", failures: 0, atMs: 0 };

  constructor(name: string, deps: AlertDeps, stopping: AbortSignal) {
    this.#name = name;
    this.#deps = deps;
    this.#stopping = stopping;
    this.#noLeaderAtMs = deps.clock.monotonic();
  }

  /** Sends what is due. Must not be called again before it has resolved. */
  async report(readProblems: ReadProblems): Promise<void> {
    // Both share the backoff, and only the first stores its error.
    await this.#reportClusterProblems(readProblems).catch((err: unknown) =>
      this.#deps.log.debug({ err }, "the webhook's state cannot be stored now"),
    );
    await this.#reportNoLeader();
  }

  #webhook(): Webhook | undefined {
    if (this.#stopping.aborted) return undefined;
    return findReceiver(this.#deps.store.view().cluster(), this.#name);
  }

  async #reportNoLeader(): Promise<void> {
    const { store, nodeId, hasLeader, clock } = this.#deps;
    const webhook = this.#webhook();
    if (webhook === undefined) return;
    const localProblems = hasLeader()
      ? []
      : withProblemTimes(
          store.view(),
          [noLeaderProblem(store.view(), this.#deps.self?.())],
          clock.now(),
        );
    const problems = localProblems.map((problem) => ({
      ...problem,
      sinceMs: clock.now() - (this.#noLeaderAlert.observations.get(problem.id)?.presentMs ?? 0),
      text: `as manager ${hostOf(store.view(), nodeId)} sees it, ${problem.text}`,
    }));
    const { told: openAlerts } = this.#noLeaderAlert;
    const inputs = this.#alertInputs(webhook, problems, openAlerts);
    const observations = observe(this.#noLeaderAlert.observations, inputs);
    this.#noLeaderAlert = { observations, told: openAlerts };
    const updates = planMessage(observations, inputs);
    if (problems.length > 0) this.#noLeaderAtMs = inputs.nowMs;
    const isAbandoned =
      this.#isNoLeaderUnconfirmed &&
      hasIncidents(webhook) &&
      inputs.nowMs - this.#noLeaderAtMs >= inputs.afterMs;
    if (!(hasAlertUpdates(updates) || isAbandoned) || !this.#mayPost(webhook)) return;
    const abandonedIds = isAbandoned ? [problemId(swarmSubject, "no-leader")] : [];
    const error = await this.#post(
      { ...webhook, told: [...openAlerts] },
      { ...updates, abandonedIds },
    );
    this.#isNoLeaderUnconfirmed = error !== "";
    if (error !== "") return;
    this.#noLeaderAlert = {
      observations: observationsAfter(observations, updates),
      told: openAlertsAfter(openAlerts, updates),
    };
  }

  async #reportClusterProblems(readProblems: ReadProblems): Promise<void> {
    const { store, isLeader, readBarrier, clock } = this.#deps;
    if (!isLeader()) {
      this.#clusterObservations = undefined;
      this.#unsaved = undefined;
      return;
    }
    await this.#save();
    const { all, facts } = await readProblems();
    const webhook = this.#webhook();
    if (webhook === undefined) return;
    const listed = problemsFor(webhook, all, facts);
    const problems = withHiddenProblems(store.view(), listed, webhook.told);
    const inputs = this.#alertInputs(webhook, problems, webhook.told);
    const times = store.view().cluster()?.problemTimes?.list ?? [];
    this.#clusterObservations ??= inheritedObservations(times, clock.now(), inputs.nowMs);
    this.#clusterObservations = observe(this.#clusterObservations, inputs);
    const due = planMessage(this.#clusterObservations, inputs);
    const updates = hasIncidents(webhook) ? firstIncidents(due) : due;
    const abandonedIds = abandonedAmong(webhook.unconfirmed?.ids ?? [], problems);
    const hasLastDeliveryFailed = webhook.error !== "";
    if (!hasAlertUpdates(updates) && !hasLastDeliveryFailed && abandonedIds.length === 0) return;
    if (!this.#mayPost(webhook)) return;
    // A problem that began and ended while deliveries were failing is never reported, so mention the gap.
    const note = "the webhook works again, and may have missed a problem";
    const message = { ...updates, abandonedIds, ...(!hasAlertUpdates(updates) && { note }) };
    // Confirm the leadership first, so that a deposed leader sends no stale alerts.
    await readBarrier();
    if (hasIncidents(webhook)) await this.#saveUnconfirmed(webhook.url, message);
    const error = await this.#post(webhook, message);
    if (this.#stopping.aborted && error !== "") return;
    if (error === "")
      this.#clusterObservations = observationsAfter(this.#clusterObservations, updates);
    this.#unsaved = { url: webhook.url, message, error };
    await this.#save();
  }

  #alertInputs({ after }: Webhook, problems: readonly Problem[], openAlerts: readonly Problem[]) {
    return {
      problems,
      told: openAlerts,
      afterMs: durationMs(after, 0),
      nowMs: this.#deps.clock.monotonic(),
    };
  }

  #mayPost({ url }: Webhook): boolean {
    return url !== this.#retry.url || this.#deps.clock.monotonic() >= this.#retry.atMs;
  }

  /** Sends the message and updates the backoff. Returns the error, or "" on success. */
  async #post(webhook: Webhook, message: Message): Promise<string> {
    const { post, store, clock, log } = this.#deps;
    const clusterId = store.view().cluster()?.id ?? "";
    const error = await post(webhook, { ...message, clusterId }, this.#deps, this.#stopping);
    const previousFailures = this.#retry.url === webhook.url ? this.#retry.failures : 0;
    const failures = error === "" ? 0 : previousFailures + 1;
    const initialMs = Math.min(durationMs(webhook.after, 0), pollIntervalMsMax);
    const delayMs = error === "" ? 0 : backoffMs({ initialMs, maxMs: retryMsMax }, failures);
    this.#retry = { url: webhook.url, failures, atMs: clock.monotonic() + delayMs };
    if (failures === 1)
      log.warn({ receiver: webhook.receiver, reason: error }, "the webhook took no message");
    return error;
  }

  async #saveUnconfirmed(url: string, message: Message): Promise<void> {
    await this.#deps.store.update((tx) => {
      const cluster = tx.cluster();
      const webhook = findReceiver(cluster, this.#name);
      if (!cluster || webhook?.url !== url) return;
      const known = webhook.unconfirmed?.ids ?? [];
      const ids = unconfirmedBefore(known, webhook.told, message);
      if (ids.length > known.length)
        tx.update("cluster", withReceiver(cluster, { ...webhook, unconfirmed: { ids } }));
    });
  }

  /** No further message is sent until the outcome of the last one is stored. */
  async #save(): Promise<void> {
    if (this.#unsaved === undefined) return;
    const { store, clock } = this.#deps;
    const { url, message, error } = this.#unsaved;
    await store.update((tx) => {
      const cluster = tx.cluster();
      const webhook = findReceiver(cluster, this.#name);
      if (!cluster || webhook?.url !== url) return;
      if (error !== "" && error === webhook.error) return; // This error is already stored.
      const delivered =
        error === ""
          ? {
              told: openAlertsAfter(webhook.told, message),
              deliveredAt: toTimestamp(clock.now()),
              ...(webhook.unconfirmed && {
                unconfirmed: {
                  ids: unconfirmedAfter(webhook.unconfirmed.ids, webhook.told, message),
                },
              }),
            }
          : {};
      tx.update("cluster", withReceiver(cluster, { ...webhook, ...delivered, error }));
    });
    this.#unsaved = undefined;
  }
}

function hasIncidents(webhook: Webhook): boolean {
  return kindOf(webhook) === "pagerduty";
}
