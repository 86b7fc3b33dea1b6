import { isInReboot } from "../../../src/api/syntax/reboot-label.ts";
import type { Volume } from "../../../src/gen/skep/Volume.ts";
import { type RestorePolicy, restorePolicyIn } from "../../../src/model/backups/backup-labels.ts";
import type { StoreEvent } from "../../../src/store/objects.ts";
import type { StoreView } from "../../../src/store/store-view.ts";
import type { Copy, Server, Snapshot } from "./copies.ts";
import { isInSession, isMajority, isReached, Streak } from "./ground.ts";
import type { Host } from "./host.ts";
import type { Swarm } from "./swarm.ts";
import { repository } from "./world.ts";

/** Heartbeats and probes notice a contact that lasts for this long. */
const noticeMs = 10_000;
/** The time between two heartbeats, in which a host writes although it is not seen again. */
const unseenMs = 6_000;
/** How long an old server may run on after its host or daemon does. */
const afterPauseMs = 1_000;
const afterDaemonStartMs = 26_500;
/** After the wait: enough to try a few nodes, and to start the server. */
const restoreMsMax = 120_000;
/** Enough to stop a slow server, and to start the next. */
const startMsMax = 60_000;

/**
 * Checks the promise against what runs on the hosts, what their disks hold, and which packets can pass. From the store it
 * takes only the user's settings, and the moments at which a restore begins and switches.
 */
export class Oracle {
  policy: RestorePolicy | undefined;
  /** The host with the valid copy. */
  home: Host;
  readonly #world: Swarm;
  #index = 0;
  #isStopped = false;
  #rebooting: readonly string[] = [];
  /** The policy when the last restore began, and whether another may follow without a new wait. */
  #restore: { readonly policy: RestorePolicy; hasWaited: boolean } | undefined;
  /** The copies that a server has written to, with their hosts. */
  readonly #written = new Map<Copy, Host>();
  readonly #replaced = new Set<Copy>();
  /** By host: until when the limits in the manual allow its server to run beside a newer one. */
  readonly #excusedUntilMs = new Map<Host, number>();
  /** By replaced host: the managers that it may have known. */
  readonly #lastManagerSets = new Map<Host, readonly string[]>();
  readonly #streaks = {
    inSession: new Streak(),
    reached: new Streak(),
    /** The host reaches most managers' hosts, whose daemons may be stopped. */
    promised: new Streak(),
    /** The host reaches a leader, though its own daemon may be frozen. */
    confirmable: new Streak(),
    /** The server runs, in session, and the settings are unchanged. */
    settled: new Streak(),
    /** Everything that the promise needs holds. */
    restorable: new Streak(),
  };
  /** The ends of the times in which the home was reached for long enough to notice it. */
  #reachedAtMs: number[] = [];
  #lastContactMs = 0;
  #steppedMs = 0;
  #downMs = 0;
  #frozenManagers: readonly Host[] = [];
  /** The longest `restore-after` so far. A cut-off host keeps the one that it knows. */
  #leaseMsMax = 0;
  #settings = "";
  /** The settings that the home has certainly learned, and the managers that it may know. */
  #known = { isCovered: false, managerSets: new Set<string>() };
  #backup: Snapshot | undefined;

  constructor(world: Swarm, home: Host) {
    this.#world = world;
    this.home = home;
  }

  /** Whether a server runs on the valid copy. */
  get isServing(): boolean {
    return this.home.isRunning && [...this.home.servers].some((server) => this.#isValid(server));
  }

  /** Whether the promise is certain to apply if nothing else happens. */
  get isRestoreDue(): boolean {
    return this.#streaks.restorable.ms > 0;
  }

  get isSettled(): boolean {
    return this.#streaks.settled.ms >= noticeMs && this.#backup !== undefined;
  }

  clockStepped(ms: number): void {
    this.#steppedMs += Math.abs(ms);
    this.#streaks.restorable.ms = 0;
  }

  /** Must be called for every event of the story. */
  onNote(event: string, host: Host | undefined): void {
    if (host === undefined) return;
    if (event === "server started") this.#checkStart(host);
    if (event !== "fenced" || host !== this.home) return;
    const { promised, confirmable } = this.#streaks;
    if (Math.max(promised.ms, confirmable.ms) < noticeMs) return;
    if ([...host.servers].some((server) => this.#isValid(server)))
      this.#world.report(`the server on ${host.name} is stopped although most managers answer`);
  }

  /** Must be called whenever a manager has applied an entry. */
  onEntry(view: StoreView, events: readonly StoreEvent[], index: number): void {
    if (index <= this.#index) return;
    this.#index = index;
    const atMs = this.#world.raft.log[index - 1]?.proposedAtMs ?? 0;
    this.#rebooting = [...view.all("node")].flatMap(({ id, spec }) =>
      isInReboot(spec?.annotations?.labels) ? id : [],
    );
    this.#isStopped = view.byName("service", "db")?.stopped === true;
    for (const event of events) {
      if (event.table !== "volume" || event.object.name !== "data") continue;
      const { object: volume, previous } = event;
      this.policy = restorePolicyIn(volume.labels);
      this.#leaseMsMax = Math.max(this.#leaseMsMax, this.policy?.restoreAfterMs ?? 0);
      if (volume.transfer && volume.transfer.id !== previous?.transfer?.id)
        this.#checkBegin(volume, atMs);
      if (previous?.home?.copyId && previous.home.copyId !== volume.home?.copyId)
        this.#checkSwitch(volume, previous, atMs);
      else if (previous?.transfer && !volume.transfer)
        this.#world.note(volume.failure ? "restore failed" : "restore dropped");
    }
  }

  /** Lets the servers write for `stepMs`, and checks the state. */
  tick(stepMs: number): void {
    const world = this.#world;
    this.#observe(stepMs);
    for (const host of world.hosts) {
      this.#excuse(host, stepMs);
      if (host.writers.length === 0) continue;
      const managers = world.raft.members.map(({ nodeId }) => nodeId);
      const isCutOff = world.raft.leader
        ? !isReached(host, world)
        : isMajority(managers, world, ({ isOn, pause }) => !isOn || pause !== undefined);
      for (const copy of host.writers.flatMap(({ copies }) => copies)) {
        this.#written.set(copy, host);
        copy.writtenMs += stepMs;
        if (!isCutOff && !this.#restore?.hasWaited) copy.servedMs += stepMs;
      }
    }
    this.#checkServers();
    for (const [copy, host] of this.#written)
      if (!host.copies.has(copy)) world.report(`${host.name} has lost its writes to ${copy.id}`);
    const { inSession, restorable } = this.#streaks;
    if (restorable.ms > (this.policy?.restoreAfterMs ?? 0) + restoreMsMax)
      world.report(`${this.home.name} is not replaced although the promise applies`);
    if (this.isServing || this.#isStopped) this.#downMs = 0;
    else this.#downMs += stepMs;
    if (Math.min(this.#downMs, inSession.ms) > startMsMax)
      world.report(`no server starts on ${this.home.name}, which reaches the leader`);
  }

  /** Names a replaced copy that has not been set aside yet. */
  whyUnfinished(): string | undefined {
    const copy = [...this.#replaced].find(({ state }) => state !== "COPY_ASIDE");
    return copy && `the replaced copy ${copy.id} is not set aside`;
  }

  #observe(stepMs: number): void {
    const [world, home, streaks] = [this.#world, this.home, this.#streaks];
    const { network, raft, nowMs } = world;
    const managers = raft.members.map(({ nodeId }) => nodeId).join();
    const settings = `${managers} ${JSON.stringify(this.policy)}`;
    streaks.inSession.update(network.isReliable && isInSession(home, world), stepMs);
    streaks.reached.update(network.isReliable && isReached(home, world), stepMs);
    const isUnchanged = settings === this.#settings;
    streaks.settled.update(streaks.inSession.ms > 0 && this.isServing && isUnchanged, stepMs);
    this.#settings = settings;
    if (streaks.reached.ms >= noticeMs) this.#reachedAtMs.push(nowMs);
    if (isInSession(home, world) && this.isServing && this.#restore)
      this.#restore.hasWaited = false;
    if (streaks.settled.ms >= noticeMs) this.#known = { isCovered: true, managerSets: new Set() };
    if (this.policy === undefined) this.#known.isCovered = false;
    this.#known.managerSets.add(managers);
    for (const snapshot of world.snapshots.values()) {
      const isRecorded =
        nowMs - streaks.inSession.ms < snapshot.atMs && nowMs > snapshot.uploadedAtMs + 2_000;
      if (isRecorded && home.copies.has(snapshot.copy)) this.#backup = snapshot;
    }
    const mostManagers = (test: (manager: Host) => boolean) =>
      [...this.#known.managerSets].every((set) => isMajority(set.split(","), world, test));
    const promises = ({ name, pause }: Host) => !pause && network.connects(home.name, name);
    // After a stall, promises cannot prove that no restore has happened. Only a leader can.
    const hasStalled = home.pause || [...home.servers].some(({ pausedBy }) => pausedBy);
    streaks.promised.update(network.isReliable && !hasStalled && mostManagers(promises), stepMs);
    const { leader } = world;
    const reachesLeader = leader !== undefined && network.connects(home.name, leader.name);
    const isLeaderFrozen = leader !== home && leader?.pause !== undefined;
    streaks.confirmable.update(
      network.isReliable && home.isRunning && reachesLeader && !isLeaderFrozen,
      stepMs,
    );

    const hasContact = world.hosts.some(
      (other) => other !== home && network.connects(other.name, home.name),
    );
    const isLost = !hasContact && !isInSession(home, world);
    // A frozen manager dates its last contact with the host to when it resumes.
    const frozen = world.hosts.filter((it) => it.manager && it.pause?.kind.startsWith("frozen"));
    const hasResumed = this.#frozenManagers.some((it) => !frozen.includes(it));
    this.#frozenManagers = frozen;
    if (!isLost || raft.leader === undefined || hasResumed) this.#lastContactMs = nowMs;
    const lossMs = this.#lastContactMs - (this.#backup?.atMs ?? -Infinity) + this.#steppedMs;
    const isRestorable =
      this.#lastContactMs < nowMs &&
      network.isReliable &&
      this.#known.isCovered &&
      !this.#isStopped &&
      !this.#rebooting.includes(home.name) &&
      1.06 * (lossMs + 2 * noticeMs) < (this.policy?.maxLossMs ?? 0) &&
      mostManagers((manager) => manager.manager !== undefined && isInSession(manager, world)) &&
      world.hosts.some((it) => isInSession(it, world) && network.connects(it.name, repository));
    streaks.restorable.update(isRestorable, stepMs);
  }

  #excuse(host: Host, stepMs: number): void {
    const { nowMs } = this.#world;
    const leaseMs = this.#leaseMsMax;
    const extend = (ms: number) => {
      const beforeMs = this.#excusedUntilMs.get(host) ?? 0;
      this.#excusedUntilMs.set(host, Math.max(beforeMs, nowMs + stepMs + ms));
    };
    if (!host.isOn) this.#excusedUntilMs.delete(host);
    else if (host.pause) extend(host.pause.kind === "frozen machine" ? leaseMs : afterPauseMs);
    else if (host.agent === undefined) extend(afterDaemonStartMs);
    else if (nowMs < (this.#excusedUntilMs.get(host) ?? 0) && this.#getsStalePromises(host))
      extend(leaseMs);
  }

  // Whether a replaced host reaches enough of its managers' hosts, but no manager that follows the leader.
  #getsStalePromises(host: Host): boolean {
    const world = this.#world;
    const reaches = ({ name }: Host) => world.network.connects(host.name, name);
    if (world.hosts.some((it) => it.manager && reaches(it) && isInSession(it, world))) return false;
    return (this.#lastManagerSets.get(host) ?? []).some(
      (set) => !isMajority(set.split(","), world, (manager) => !reaches(manager)),
    );
  }

  #checkServers(): void {
    const world = this.#world;
    const running = world.hosts.filter(({ writers }) => writers.length > 0);
    for (const host of running.length > 1 ? running : []) {
      if (host.writers.every((server) => this.#isValid(server))) continue;
      if (world.nowMs <= (this.#excusedUntilMs.get(host) ?? 0))
        world.count("two servers within the limits");
      else world.report(`two servers run, on ${running.map(({ name }) => name).join(" and ")}`);
    }
  }

  #checkStart(host: Host): void {
    const world = this.#world;
    const copies = [...host.servers].flatMap((server) => server.copies);
    if (new Set(copies.map(({ writtenMs }) => writtenMs)).size > 1)
      world.report(`a server starts on ${host.name} with volumes from different instants`);
    const isOld = copies.every((copy) => this.#replaced.has(copy));
    if (host !== this.home && !isOld) world.report(`a server starts on other data on ${host.name}`);
    this.#checkServers();
  }

  #checkBegin({ transfer }: Volume, atMs: number): void {
    const [world, { name }, policy] = [this.#world, this.home, this.policy];
    const report = (why: string) => world.report(`a restore of ${name} begins, but ${why}`);
    if (policy === undefined) {
      report("there is no policy");
      return;
    }
    // The leader's clock may be fast.
    const waitMs = 0.99 * policy.restoreAfterMs;
    const reachedAtMs = this.#reachedAtMs.findLast((ms) => ms <= atMs) ?? 0;
    if (atMs - reachedAtMs < waitMs - noticeMs)
      report(`a node reached it ${Math.round(atMs - reachedAtMs)} ms ago`);
    const ledMs = atMs - world.raft.electedAtMs;
    if (!this.#restore?.hasWaited && ledMs >= 0 && ledMs < waitMs) report("the leader is new");
    if (this.#rebooting.includes(name)) report("it is being rebooted");
    if (this.#isStopped) report("its service is stopped");
    if (this.#restore?.hasWaited) world.count("restore repeated");
    this.#restore = { policy, hasWaited: true };
    world.note("restore begun", world.host(transfer?.toNodeId ?? ""));
  }

  #checkSwitch({ home }: Volume, before: Volume, atMs: number): void {
    const world = this.#world;
    const target = world.host(home?.nodeId ?? "");
    const old = [...this.home.copies].find(({ id }) => id === before.home?.copyId);
    const restored = [...(target?.copies ?? [])].find(({ id }) => id === home?.copyId);
    if (!target || !old || !restored?.source || !this.#restore) {
      world.report(`the home changes to ${JSON.stringify(home)} without a restore`);
      return;
    }
    const [lossMs, { maxLossMs }] = [old.servedMs - restored.servedMs, this.#restore.policy];
    if (lossMs > maxLossMs + unseenMs)
      world.report(`a restore drops ${lossMs} ms of writes, and max-loss is ${maxLossMs} ms`);
    if (restored.source.copy !== old && restored.source !== old.source)
      world.report(`a restore uses a backup of ${restored.source.copy.id}, not of ${old.id}`);
    if (this.#reachedAtMs.some((ms) => ms <= atMs && ms > atMs - 1_000))
      world.report(`a restore of ${this.home.name} switches, although a node reached it`);
    for (const copy of this.home.copies) if (copy.state === "COPY_ACTIVE") this.#replaced.add(copy);
    if (this.home.raftId) world.count("manager replaced");
    if (this.#replaced.size > 1 && old.source) world.count("restored copy replaced");
    this.#lastManagerSets.set(this.home, [...this.#known.managerSets]);
    this.#restore.hasWaited = false;
    this.#backup = restored.source;
    this.#reachedAtMs = [];
    this.#known.isCovered = false;
    for (const streak of Object.values(this.#streaks)) streak.ms = 0;
    this.home = target;
    world.note("switched", target);
  }

  #isValid({ copies }: Server): boolean {
    return !copies.some((copy) => this.#replaced.has(copy));
  }
}
