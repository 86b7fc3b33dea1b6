import { isDeepStrictEqual } from "node:util";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { errorMessage, isClusterError } from "../../../../base/errors.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Peer } from "../../../../gen/skep/Peer.ts";
import type { RenewLeasesRequest } from "../../../../gen/skep/RenewLeasesRequest.ts";
import type { RenewLeasesResponse } from "../../../../gen/skep/RenewLeasesResponse.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import {
  afterDaemonStart,
  afterPromises,
  afterResponse,
  type HeldLease,
  isInDoubt,
  type LeaseStep,
  leaseStepOf,
  startGraceMs,
} from "./lease-rules.ts";

const tickMs = 250;
const renewEveryMs = 5_000;
/** The pause after a renewal that no leader has confirmed. */
const retryMs = 1_000;
/** A gap of this length between two ticks is a stall, in which a renewal was missed. */
const stallMs = renewEveryMs;

/** Keeps the leases across restarts of the daemon. */
export interface LeaseStore {
  load(): Promise<{ readonly leases: readonly HeldLease[]; readonly isSameBoot: boolean }>;
  save(leases: readonly HeldLease[]): Promise<void>;
}

export interface NodeLeasesDeps {
  readonly store: LeaseStore;
  /** Calls a manager, with a timeout. */
  readonly renew: (address: string, request: RenewLeasesRequest) => Promise<RenewLeasesResponse>;
  /** Asked after a failed call: whether the manager's host answers, and nothing listens on its port. */
  readonly isDaemonStopped: (address: string) => Promise<boolean>;
  /** Undefined until the assignments are complete. */
  readonly commands: () => readonly VolumeOrder[] | undefined;
  readonly activeCopyIdOf: (name: string) => string | undefined;
  /** Stops or kills the tasks that mount the volume. Called repeatedly for as long as its lease is expired. */
  readonly fence: (name: string, step: Exclude<LeaseStep, "run">) => void;
  /** Freezes the tasks of these leases until the signal aborts. If that fails or ends early, they are fenced instead. */
  readonly pause: (leases: readonly HeldLease[], signal: AbortSignal) => Promise<void>;
  /** The databases on shared storage, whose leases cover a task instead of a copy. */
  readonly sharedDatabases?: {
    /** Whether the node may have such a task, and so must ask the leader for its policy. */
    mayExist(): boolean;
    mayRun(taskId: string): boolean;
    fence(taskId: string, step: Exclude<LeaseStep, "run">): void;
  };
  /** Called after a leader has confirmed the leases. */
  readonly onConfirmed: () => void;
  /** The time since the host's boot, including suspends. */
  readonly uptimeMs: () => number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The leases whose tasks are frozen after a stall, until a leader answers. */
interface Doubt {
  readonly copyIds: readonly string[];
  readonly untilMs: number;
  readonly end: AbortController;
}

/** Renews the leases of this node's home copies and shared databases, and fences their tasks when that fails for too long. */
export class NodeLeases {
  readonly #deps: NodeLeasesDeps;
  readonly #stop = new AbortController();
  #leases: readonly HeldLease[] = [];
  /** The leases as the next daemon would find them. */
  #saved: readonly HeldLease[] = [];
  #saving: Promise<void> | undefined;
  #session: { readonly address: string; readonly id: string } | undefined;
  #isRenewing = false;
  #nextRenewalMs = 0;
  #doubt: Doubt | undefined;

  constructor(deps: NodeLeasesDeps) {
    this.#deps = deps;
  }

  /** Must be called before the stored tasks are resumed. */
  async load(): Promise<void> {
    const { leases, isSameBoot } = await this.#deps.store.load();
    this.#saved = leases;
    this.#leases = leases.map((lease) =>
      afterDaemonStart(lease, isSameBoot, this.#deps.uptimeMs()),
    );
  }

  start(): void {
    void this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#doubt?.end.abort();
    await this.#saving;
  }

  useSession(session: { readonly address: string; readonly id: string } | undefined): void {
    this.#session = session;
    this.renewSoon();
  }

  /** Must be called when the volume commands or the tasks have changed. */
  renewSoon(): void {
    this.#nextRenewalMs = 0;
  }

  /** Undefined if the node holds no lease for the copy. */
  isValid(copyId: string | undefined): boolean | undefined {
    const lease = this.#leases.find((it) => it.copyId === copyId);
    return lease && leaseStepOf(lease, this.#deps.uptimeMs()) === "run";
  }

  // Neither the network nor the disk is awaited, so that nothing can delay the fencing.
  async #run(): Promise<void> {
    const { clock, uptimeMs, log } = this.#deps;
    let tickedMs = uptimeMs();
    while (!this.#stop.signal.aborted) {
      try {
        // One reading serves the whole tick, so that a stall in the middle of it is not taken for an expiry.
        const [beforeMs, nowMs] = [tickedMs, uptimeMs()];
        tickedMs = nowMs;
        if (nowMs - beforeMs >= stallMs) this.#afterStall(nowMs);
        this.#enforce(nowMs);
        if (!this.#isRenewing && clock.monotonic() >= this.#nextRenewalMs && this.#isNeeded())
          void this.#renew();
      } catch (err) {
        log.error({ err }, "could not enforce the leases of volumes");
      }
      await sleep(clock, tickMs, this.#stop.signal).catch(() => {});
    }
  }

  #isNeeded(): boolean {
    const { commands, sharedDatabases } = this.#deps;
    const isOffered = () => commands()?.some(({ home }) => home?.lease);
    return Boolean(this.#leases.length > 0 || isOffered() || sharedDatabases?.mayExist());
  }

  #afterStall(nowMs: number): void {
    const { pause, log } = this.#deps;
    this.renewSoon();
    const leases = this.#leases.filter((lease) => isInDoubt(lease, nowMs));
    if (leases.length === 0) return;
    const copyIds = leases.map(({ copyId }) => copyId);
    const end = new AbortController();
    this.#doubt?.end.abort();
    this.#doubt = { copyIds, untilMs: nowMs + startGraceMs, end };
    log.warn({ copyIds }, "freezing tasks after a stall, until the leader confirms their leases");
    pause(leases, end.signal)
      .catch((error) => log.warn({ err: errorMessage(error) }, "could not keep tasks frozen"))
      .finally(() => end.abort());
  }

  #enforce(nowMs: number): void {
    const { activeCopyIdOf, fence, sharedDatabases, log } = this.#deps;
    const doubt = this.#doubt;
    const waitingIds =
      doubt && nowMs < doubt.untilMs && !doubt.end.signal.aborted ? doubt.copyIds : [];
    const waiting = this.#leases.filter(
      (it) => waitingIds.includes(it.copyId) && isInDoubt(it, nowMs),
    );
    for (const lease of this.#leases) {
      const step = leaseStepOf(lease, nowMs);
      if (step === "run" || waiting.includes(lease)) continue;
      const activeId = activeCopyIdOf(lease.name);
      if (lease.isTask) sharedDatabases?.fence(lease.copyId, step);
      else if (activeId === undefined || activeId === lease.copyId) fence(lease.name, step);
      if (lease.isExpired) continue;
      log.warn(
        lease.isTask ? { taskId: lease.copyId } : { volume: lease.name },
        "stopping the tasks of an expired lease, as they may be replaced elsewhere",
      );
      this.#update(this.#leases.map((it) => (it === lease ? { ...it, isExpired: true } : it)));
    }
    if (doubt === undefined || waiting.length > 0) return;
    this.#doubt = undefined;
    // The delay lets a SIGKILL from above arrive before the thaw.
    this.#deps.clock.setTimer(tickMs, () => doubt.end.abort());
  }

  async #renew(): Promise<void> {
    const { clock } = this.#deps;
    this.#isRenewing = true;
    this.#nextRenewalMs = clock.monotonic() + renewEveryMs;
    if (!(await this.#askLeader())) {
      await this.#askManagers();
      this.#nextRenewalMs = Math.min(this.#nextRenewalMs, clock.monotonic() + retryMs);
    }
    this.#isRenewing = false;
  }

  async #askLeader(): Promise<boolean> {
    const { renew, uptimeMs, activeCopyIdOf, sharedDatabases, onConfirmed, log } = this.#deps;
    const [session, sentMs] = [this.#session, uptimeMs()];
    if (session === undefined) return false;
    try {
      const response = await renew(session.address, { sessionId: session.id, held: this.#held() });
      const leases = afterResponse(this.#leases, response, { sentMs, nowMs: uptimeMs() });
      // A revoked lease is needed only until its copy has been set aside, or its task has ended.
      const isInUse = ({ name, copyId, isTask }: HeldLease) =>
        isTask ? sharedDatabases?.mayRun(copyId) : activeCopyIdOf(name) === copyId;
      this.#update(leases.filter((it) => !it.isExpired || isInUse(it)));
      if (response.isConfirmed) onConfirmed();
      return response.isConfirmed;
    } catch (error) {
      log.debug({ err: errorMessage(error) }, "the leader has not renewed the leases");
      return false;
    }
  }

  async #askManagers(): Promise<void> {
    const { uptimeMs } = this.#deps;
    const sentMs = uptimeMs();
    const valid = this.#leases.filter(({ isExpired }) => !isExpired);
    const managers = lastOfEach(
      valid.flatMap(({ terms }) => terms.managers),
      ({ nodeId }) => nodeId,
    );
    const promisedIds = new Set<string>();
    const ask = async (manager: Peer) => {
      if (!(await this.#askForPromise(manager))) return;
      promisedIds.add(manager.nodeId);
      const times = { sentMs, nowMs: uptimeMs() };
      this.#update(this.#leases.map((lease) => afterPromises(lease, promisedIds, times)));
    };
    await Promise.all(managers.map(ask));
  }

  async #askForPromise({ address }: Peer): Promise<boolean> {
    const { renew, isDaemonStopped, uptimeMs } = this.#deps;
    try {
      const response = await renew(address, { sessionId: "", held: this.#held() });
      const nowMs = uptimeMs();
      this.#update(afterResponse(this.#leases, response, { sentMs: nowMs, nowMs }));
      return true;
    } catch (error) {
      // A manager that has not yet begun to serve the method is like one that is stopped.
      return (
        isClusterError(error, "UNIMPLEMENTED") ||
        (await isDaemonStopped(address).catch(() => false))
      );
    }
  }

  // The leader relies on a lease only once a restart of the daemon would not lose it.
  #held(): RenewLeasesRequest["held"] {
    return this.#saved
      .filter(({ copyId }) => this.#leases.some((lease) => lease.copyId === copyId))
      .map(({ name, copyId, terms, isTask }) => ({
        name,
        copyId,
        terms,
        ...(isTask && { isTask }),
      }));
  }

  #update(leases: readonly HeldLease[]): void {
    if (this.#stop.signal.aborted) return;
    // The leader relies on new terms only once the next renewal has shown that they arrived.
    const isNew = ({ copyId, terms }: HeldLease) =>
      !this.#leases.some((it) => it.copyId === copyId && isDeepStrictEqual(it.terms, terms));
    if (leases.some(isNew)) this.renewSoon();
    this.#leases = leases;
    this.#saving ??= this.#save().finally(() => {
      this.#saving = undefined;
    });
  }

  async #save(): Promise<void> {
    try {
      while (this.#saved !== this.#leases) {
        const leases = this.#leases;
        await this.#deps.store.save(leases);
        this.#saved = leases;
      }
    } catch (error) {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not store the leases of volumes");
    }
  }
}
