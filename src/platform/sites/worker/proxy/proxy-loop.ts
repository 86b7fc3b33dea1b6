import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { CoalescedRun } from "../../../../base/async/coalesced-run.ts";
import { pollDelayMs } from "../../../../base/async/poll-delay.ts";
import type { Timer } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import { readText } from "../../../../base/read-text.ts";
import type { ProxyAssignment } from "../../../../gen/skep/ProxyAssignment.ts";
import type { ProxyStatus } from "../../../../gen/skep/ProxyStatus.ts";
import type { HostProblem } from "../../../../network/firewall/describe-refusal.ts";
import { identifyHelper } from "../../../../runtime/container/process-identity.ts";
import { findProgram } from "../../../../runtime/find-program.ts";
import { type AssignmentSet, emptyAssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import { routesDigestOf } from "../../model/routes-digest.ts";
import { Driver } from "./driver.ts";
import { createProxyFolder } from "./haproxy/folder.ts";
import { HandshakeSweeper, sweepMs } from "./haproxy/handshakes.ts";
import { Master } from "./haproxy/master.ts";
import { ProxyNamespace } from "./haproxy/proxy-namespace.ts";
import { sendHaproxyCommand } from "./haproxy/send-command.ts";
import { closeAll, listenAt, openSiteSockets, sitePorts } from "./haproxy/site-sockets.ts";
import { PeerUpdater, type PeerUpdaterDeps } from "./peer-updater.ts";
import { type DesiredProxyConfig, planProxyConfig } from "./plans/desired-config.ts";
import type { ListeningSocket } from "./plans/frontends.ts";
import { certificateProblem, failureProblem, noAddress, noProgram } from "./plans/problems.ts";
import { PortGuard } from "./port-guard.ts";
import type { ProxyDeps, RunningProxy } from "./proxy-deps.ts";
import { UpgradeReloader, type UpgradeReloaderDeps } from "./upgrade-reloader.ts";

const checkMs = 1_000;
/** How often to check that the worker process also responds to commands. */
const pingMs = 5_000;
/** The retry delay after HAProxy has failed twice with the same error. */
const retryMs = 5_000;
/** How long to wait for the node's ingress address, which the leader allocates just after the first route. */
const addressWaitMs = 10_000;

/** Reconciles HAProxy with the node's assignments. Runs never overlap. */
export class ProxyLoop {
  readonly #deps: ProxyDeps;
  readonly #master: Master;
  readonly #driver: Driver;
  readonly #ports: PortGuard;
  readonly #namespace: ProxyNamespace;
  readonly #peers: PeerUpdater;
  readonly #upgradeReloader: UpgradeReloader;
  readonly #handshakes = new HandshakeSweeper();
  readonly #run = new CoalescedRun(() => this.#sync());
  #set: AssignmentSet = emptyAssignmentSet;
  /** The set that HAProxy serves. */
  #served: AssignmentSet | undefined;
  #digest: { readonly route: AssignmentSet["route"]; readonly value: string } | undefined;
  #sockets: readonly ListeningSocket[] = [];
  #problems: readonly HostProblem[] = [];
  #status: ProxyStatus | undefined;
  #enabledSinceMs: number | undefined;
  #timer: Timer | undefined;
  #nextPingAtMs = 0;
  #sweepAtMs = 0;
  #isCheckDue = false;
  #hasTakenOver = false;
  #isStopped = false;

  constructor(deps: ProxyDeps & UpgradeReloaderDeps & PeerUpdaterDeps) {
    this.#deps = deps;
    this.#master = new Master(deps.folder, deps.clock);
    this.#driver = new Driver({ ...deps, master: this.#master });
    this.#ports = new PortGuard({ ...deps, file: join(deps.stateDir, "held-ports") });
    this.#namespace = new ProxyNamespace(deps.clock);
    this.#peers = new PeerUpdater(deps);
    this.#upgradeReloader = new UpgradeReloader(deps);
  }

  get status(): ProxyStatus | undefined {
    return this.#status;
  }

  get problems(): readonly HostProblem[] {
    return this.#problems;
  }

  get running(): RunningProxy | undefined {
    const { loaded } = this.#driver;
    return (
      loaded && {
        socketPath: join(this.#deps.folder, loaded.socket),
        ask: (command) => sendHaproxyCommand(join(this.#deps.folder, loaded.socket), command),
        tcpCounters: () =>
          /^Tcp: \d.*/m.exec(readText(`/proc/${Number(loaded.pid)}/net/snmp`))?.[0],
        backendOf: (name) => loaded.content.backends.get(name),
      }
    );
  }

  /** Resolves when HAProxy serves this set or a later one, or has failed to. */
  follow(set: AssignmentSet = this.#set): Promise<void> {
    this.#set = set;
    return this.#run.request();
  }

  /**
   * Applies the assignments stored on disk. Until a leader sends the routes, the HAProxy left by the previous daemon
   * keeps its configuration. Only its firewall is updated to reject non-serving tasks, so that it fails over at once.
   */
  followStored(set: AssignmentSet): Promise<void> {
    const endpoint = new Map(
      [...set.endpoint].filter(([, assignment]) => assignment.serving || !assignment.routed),
    );
    return this.follow({ ...set, endpoint });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#run.idle();
    this.#timer?.cancel();
    // Best effort: without the saved state, the next daemon just reloads HAProxy.
    await this.#driver.handOver().catch(() => {});
  }

  async remove(): Promise<void> {
    await this.stop();
    await this.#tearDown();
  }

  async #sync(): Promise<void> {
    if (this.#isStopped) return;
    const { clock, log } = this.#deps;
    const set = this.#set;
    // Only the stored set of `followStored` is incomplete.
    if (!set.isComplete) return await this.#applyFirewall(set);
    const settings = set.proxy.get("proxy");
    let delayMs = checkMs;
    try {
      if (settings === undefined) return await this.#tearDown();
      this.#enabledSinceMs ??= clock.monotonic();
      const problems = await this.#serve(set, settings);
      if (problems !== undefined) this.#report(problems, set);
    } catch (error) {
      const problem = failureProblem(errorMessage(error));
      if (isDeepStrictEqual([problem], this.#problems)) delayMs = retryMs;
      else log.error({ err: error }, "the proxy fails");
      this.#report([problem], set);
    }
    this.#timer ??= clock.setTimer(pollDelayMs(clock, delayMs), () => {
      this.#timer = undefined;
      this.#isCheckDue = true;
      void this.#run.request();
    });
  }

  async #applyFirewall({ network, endpoint }: AssignmentSet): Promise<void> {
    const ingress = [...network.values()].find((assignment) => assignment.ingress);
    const path = ingress && this.#deps.networkPath(ingress.id);
    if (path !== undefined) await this.#namespace.apply(path, endpoint);
  }

  /** Returns the current problems, or undefined if it is too early to tell. */
  async #serve(set: AssignmentSet, settings: ProxyAssignment): Promise<HostProblem[] | undefined> {
    const { clock, networkPath } = this.#deps;
    const ingress = [...set.network.values()].find(
      (assignment) => assignment.ingress && assignment.nodeAddress !== "",
    );
    const namespacePath = ingress && networkPath(ingress.id);
    if (namespacePath === undefined) {
      const waitedMs = clock.monotonic() - (this.#enabledSinceMs ?? 0);
      return waitedMs < addressWaitMs ? undefined : [noAddress];
    }
    if (!this.#hasTakenOver) await this.#driver.takeOver();
    else if (this.#isCheckDue) await this.#check();
    this.#hasTakenOver = true;
    const hasNewNamespace = await this.#namespace.apply(namespacePath, set.endpoint);
    // After a daemon restart, `#launch` must still run once to discover the running HAProxy's sockets.
    const isAttached =
      !hasNewNamespace && this.#driver.loaded !== undefined && this.#sockets.length > 0;
    const free = isAttached ? await this.#ports.findFreePorts(this.#missingPorts(), set) : [];
    if (!isAttached || free.length > 0) {
      const problem = await this.#launch(set, settings, namespacePath);
      if (problem !== undefined) return [problem];
    } else if (set !== this.#served)
      await this.#update(planProxyConfig(set, settings, this.#sockets));
    this.#served = set;
    const { loaded } = this.#driver;
    const reload = () => this.#reload(planProxyConfig(set, settings, this.#sockets));
    if (loaded !== undefined) await this.#upgradeReloader.reloadIfUpgraded(loaded.pid, reload);
    const { running } = this;
    // Ignore errors: the next check detects an unresponsive HAProxy.
    if (running !== undefined) await this.#peers.follow(set, running).catch(() => {});
    return [
      ...this.#upgradeReloader.problems,
      ...this.#portProblems(),
      ...this.#driver.refusedHosts(set.certificate).map(certificateProblem),
    ];
  }

  async #check(): Promise<void> {
    this.#isCheckDue = false;
    const { clock, folder, log } = this.#deps;
    const exists = identifyHelper(Number(this.#driver.loaded?.pid)) !== undefined;
    if (exists && clock.monotonic() < this.#nextPingAtMs) return;
    this.#nextPingAtMs = clock.monotonic() + pingMs;
    await this.#driver.verify();
    const { loaded } = this.#driver;
    if (loaded === undefined) return;
    await this.#master.limitOutput();
    if (clock.monotonic() < this.#sweepAtMs) return;
    this.#sweepAtMs = clock.monotonic() + sweepMs;
    // Not awaited, so that it does not delay route changes.
    this.#handshakes
      .sweep(join(folder, loaded.socket), Number(loaded.pid))
      .catch((err: unknown) => log.debug({ err }, "could not end the proxy's silent connections"));
  }

  /** Adopts or starts HAProxy, and gives it the ports that are free. */
  async #launch(
    set: AssignmentSet,
    settings: ProxyAssignment,
    namespacePath: string,
  ): Promise<HostProblem | undefined> {
    const { folder, hostIp } = this.#deps;
    const adopted = await this.#master.copySockets(namespacePath);
    if (adopted === undefined) {
      await this.#clear();
      if (!(await findProgram("haproxy").catch(() => ""))) return noProgram;
    }
    const fds = adopted ?? openSiteSockets();
    try {
      // With no new ports, this only discovers which sockets already listen.
      this.#sockets = listenAt(fds, [], hostIp);
      const freePorts = await this.#ports.findFreePorts(this.#missingPorts(), set);
      this.#sockets = listenAt(fds, freePorts, hostIp);
      // Report early: the request that created the first route waits for this, and a slow start would time it out.
      if (this.#status === undefined && adopted === undefined) this.#report(this.#portProblems());
      const desired = planProxyConfig(set, settings, this.#sockets);
      if (adopted !== undefined) await this.#update(desired);
      else if (this.#sockets.length > 0) {
        await createProxyFolder(folder);
        await this.#driver.load(desired, () => this.#master.start(namespacePath, fds));
        this.#deps.log.info({ lacks: this.#missingPorts() }, "started the proxy");
      }
    } finally {
      closeAll(fds);
    }
    return undefined;
  }

  async #update(desired: DesiredProxyConfig): Promise<void> {
    if (!(await this.#driver.change(desired))) await this.#reload(desired);
  }

  async #reload(desired: DesiredProxyConfig): Promise<void> {
    await this.#driver.load(desired, () => this.#master.reload());
  }

  #portProblems(): HostProblem[] {
    return this.#missingPorts().map((port) => this.#ports.problemOf(port));
  }

  #missingPorts(): number[] {
    return sitePorts.filter((port) => !this.#sockets.some((socket) => socket.port === port));
  }

  /**
   * Publishes the proxy's status. Undefined `problems` mean that this node runs no proxy. `attempted` is the set that
   * the node has just applied, or failed to apply.
   */
  #report(problems: readonly HostProblem[] | undefined, attempted?: AssignmentSet): void {
    const missing = this.#driver.loaded === undefined ? sitePorts : this.#missingPorts();
    const status = problems && {
      ports: sitePorts.filter((port) => !missing.some((missingPort) => missingPort === port)),
      // With both ports, this proxy accepts requests that other nodes' proxies forward.
      ...(missing.length === 0 && { takesPassed: true }),
      routes: {
        digest: attempted ? this.#digestOf(attempted) : "",
        isApplied: attempted === this.#served && this.#driver.loaded !== undefined,
      },
      problems: [...problems, ...this.#deps.firewall.siteProblems()].map(
        ({ problem, remedy }) => `${problem}; ${remedy}`,
      ),
    };
    this.#problems = problems ?? [];
    if (isDeepStrictEqual(status, this.#status)) return;
    this.#status = status;
    this.#deps.onStatus();
  }

  // Cached, because the status is computed every second.
  #digestOf({ route }: AssignmentSet): string {
    if (this.#digest?.route !== route)
      this.#digest = { route, value: routesDigestOf(route.values()) };
    return this.#digest.value;
  }

  async #tearDown(): Promise<void> {
    await this.#clear();
    await this.#namespace.remove();
    this.#enabledSinceMs = undefined;
    this.#report(undefined);
  }

  async #clear(): Promise<void> {
    this.#driver.forget();
    this.#sockets = [];
    if (!existsSync(this.#deps.folder)) return;
    await this.#master.terminate();
    await rm(this.#deps.folder, { recursive: true, force: true });
  }
}
