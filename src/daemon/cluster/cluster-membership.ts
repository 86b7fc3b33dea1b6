import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { untilAborted, withDeadline } from "../../base/async/deadline.ts";
import { ClusterError, errorMessage, failedPrecondition } from "../../base/errors.ts";
import { readBackup } from "../../manager/recovery/backup.ts";
import { clearVolumeCommands } from "../../platform/storage/worker/commands/copy-reconciler.ts";
import type { SwarmStateData } from "../../rest/backend/node-info.ts";
import type { RestoredSwarm, RestoreSwarmOptions } from "../../rest/backend/swarm-backup.ts";
import type { ReconnectOptions, ReconnectResult } from "../../rest/backend/swarm-reconnect.ts";
import type { InitSwarmOptions, JoinSwarmOptions } from "../../rest/backend.ts";
import { addressWarnings, type ChosenAddresses } from "../config/addresses.ts";
import { CurrentMember, type MemberDeps } from "./current-member.ts";
import { prepareInit, prepareJoin, prepareRestore } from "./first-start.ts";
import { checkWasManager, forcedManagerState } from "./force-new-cluster.ts";
import { JoinAttempt, type JoinWork } from "./join-attempt.ts";
import { MemberStarter } from "./member-starter.ts";
import {
  alreadyMemberError,
  erasingLeaveError,
  lateMemberText,
  lockedError,
  lockedLeaveError,
  managerLeaveError,
  notStartedError,
} from "./membership-errors.ts";
import type { NodeRunner } from "./node-runner.ts";
import { chooseOwnAddresses } from "./own-addresses.ts";
import { isTokenOfOwnCluster } from "./own-cluster-token.ts";
import { reconnect } from "./reconnect.ts";
import { checkJoinToken, withSwarmPort } from "./request-membership.ts";
import { stateOfMember, stateWithoutMember } from "./swarm-state.ts";

const joinWaitMs = 20_000;
/** After this timeout `init` returns even if the node has not registered yet. */
const registerWaitMs = 5000;

/** Manages this node's swarm membership: resume, init, join, leave and unlock. Only one such change runs at a time. */
export class ClusterMembership {
  readonly #deps: MemberDeps;
  readonly #starter: MemberStarter;
  readonly #current: CurrentMember;
  /** Set while this node is joining a swarm. */
  #attempt: JoinAttempt | undefined;
  #busy = false;

  constructor(deps: MemberDeps) {
    this.#deps = deps;
    this.#current = new CurrentMember(deps);
    this.#starter = new MemberStarter({
      ...deps,
      start: () => this.#exclusively(() => this.#current.startFromDisk()),
    });
  }

  /**
   * Starts the node in the swarm that its state folder names. If that fails, the daemon still serves its API,
   * with the node in state "error", and retries after temporary failures.
   */
  async resume(): Promise<void> {
    await this.#starter.run();
  }

  /** Undefined while the node is in no swarm, or has not started there yet. */
  member(): NodeRunner | undefined {
    return this.#current.node;
  }

  /** The node's swarm state, as `docker info` shows it. */
  state(): SwarmStateData {
    const attempt = this.#attempt;
    if (this.#current.node !== undefined)
      return stateOfMember(this.#current.node, attempt !== undefined);
    const { stateDir } = this.#deps;
    // Swarm state can appear on disk after startup, for example when its disk is mounted late.
    const stateAppearedLate = !this.#busy && attempt === undefined && stateDir.hasMember();
    return stateWithoutMember({
      error: this.#current.error || (stateAppearedLate ? lateMemberText(stateDir.swarm) : ""),
      joinWaitsFor: attempt?.reason,
      isRetried: this.#starter.isPending,
    });
  }

  /** Problems with the addresses that the node advertises. The commands init and join show them. */
  warnings(): readonly string[] {
    const state = this.#current.node?.state;
    return state === undefined ? [] : addressWarnings(state, networkInterfaces());
  }

  /** Creates a cluster with this node as its first manager. Resolves with the node id. */
  async init(options: InitSwarmOptions): Promise<string> {
    return await this.#changeMembership(async () => {
      if (options.forceNewCluster && this.#current.node?.isLocked === true) throw lockedError();
      const hasSwarmState = this.#current.node !== undefined || this.#current.error !== "";
      if (options.forceNewCluster && hasSwarmState) return await this.#forceNewCluster(options);
      this.#checkNotInSwarm();
      const addresses = chooseOwnAddresses(options, this.#deps.config);
      const member = await prepareInit(options, addresses, this.#deps);
      const { registration } = await this.#current.startNewMembership(member);
      // Wait for registration: it bumps the node's version, so a client that read the node earlier could not update it.
      await withDeadline(this.#deps.clock, registerWaitMs, "init", registration).catch(() => {});
      return member.state.nodeId;
    });
  }

  /** Makes this manager the only one of its cluster, with the state that its log holds. */
  async #forceNewCluster(options: InitSwarmOptions): Promise<string> {
    const state = this.#current.node?.state ?? (await this.#deps.stateDir.readMember());
    if (state === undefined) throw alreadyMemberError();
    await this.#deps.vault.open(state);
    const identity = this.#current.node?.identity() ?? (await this.#deps.vault.loadIdentity());
    checkWasManager(state, identity);
    const onlyManager = forcedManagerState(state, options, this.#deps);
    await this.#current.stopForTakeover();
    try {
      await this.#current.takeOver(onlyManager, identity);
      this.#starter.cancel();
    } catch (error) {
      this.#current.markFailed(error);
      this.#starter.onStartFailed(error);
      throw error;
    }
    return state.nodeId;
  }

  /** Makes this node the only manager of the cluster in the backup `file`. A damaged file changes nothing. */
  async restore(
    options: RestoreSwarmOptions,
    file: AsyncIterable<Uint8Array>,
  ): Promise<RestoredSwarm> {
    return await this.#changeMembership(async () => {
      this.#checkNotInSwarm();
      const addresses = chooseOwnAddresses(options, this.#deps.config);
      const backup = await readBackup(file, options.key);
      const member = await prepareRestore(backup, addresses, this.#deps);
      await this.#current.startNewMembership(member);
      const { clusterId, createdAt } = backup.metadata;
      this.#deps.log.warn({ clusterId, createdAt }, "restored a cluster from its backup");
      return { nodeId: member.state.nodeId, clusterId, backupCreatedAt: createdAt };
    });
  }

  /**
   * Joins the cluster of one of the given managers. Throws DEADLINE_EXCEEDED after 20 s; joining then continues in the
   * background.
   */
  async join(options: JoinSwarmOptions, signal: AbortSignal): Promise<void> {
    await this.#changeMembership(async () => {
      const { joinToken, remoteAddresses } = options;
      const member = this.#current.node;
      // A member that has lost contact with its managers may join again just to learn their new addresses.
      if (member?.isCutOff && isTokenOfOwnCluster(member.identity(), joinToken)) {
        return await member.useManagers(remoteAddresses.map(withSwarmPort));
      }
      this.#checkNotInSwarm();
      checkJoinToken(joinToken);
      const addresses = chooseOwnAddresses(options, this.#deps.config);
      const attempt = new JoinAttempt(
        (work) => this.#join(options, addresses, work),
        this.#deps,
        (error) => {
          // Do not advise leaving: that would delete swarm state on disk that this join did not create.
          if (this.#current.node === undefined && this.#deps.stateDir.hasMember()) return;
          this.#current.error = `could not join: ${errorMessage(error)}; leave the swarm, and join it again`;
        },
      );
      this.#attempt = attempt;
      await attempt.wait(joinWaitMs, signal);
    });
  }

  async #join(options: JoinSwarmOptions, addresses: ChosenAddresses, work: JoinWork) {
    try {
      const member = await this.#current.startNewMembership(
        await prepareJoin(options, addresses, work, this.#deps),
      );
      await untilAborted(member.registration, work.signal);
    } finally {
      this.#attempt = undefined;
    }
  }

  /** Tells the running node about new addresses. See `reconnect`. */
  async reconnect(options: ReconnectOptions, signal: AbortSignal): Promise<ReconnectResult> {
    return await this.#changeMembership(async () => {
      const member = this.#current.node;
      if (member === undefined)
        throw failedPrecondition(this.#current.error || "this node has not joined a swarm yet");
      return await reconnect(member, options, { clock: this.#deps.clock, signal });
    });
  }

  /**
   * Clears the record that this machine is a copy, and starts the node. Resolves with its id. If the other machine still
   * runs, this one is refused again.
   */
  async claim(): Promise<string> {
    return await this.#changeMembership(async () => {
      const { stateDir } = this.#deps;
      const state = this.#current.node?.state ?? (await stateDir.readMember());
      if (state?.copyOf === undefined)
        throw failedPrecondition(
          "this machine was not refused as a copy of a node, so there is nothing to claim",
        );
      await this.#current.stopForTakeover();
      try {
        await stateDir.writeMember({ ...state, copyOf: undefined });
        await this.#current.startFromDisk();
      } catch (error) {
        this.#current.markFailed(error);
        this.#starter.onStartFailed(error);
        throw error;
      }
      return state.nodeId;
    });
  }

  /**
   * Leaves the cluster and deletes its state from this node. Throws FAILED_PRECONDITION on a manager without `force`.
   */
  async leave(force: boolean): Promise<void> {
    await this.#changeMembership(async () => {
      if (this.#attempt !== undefined) {
        await this.#attempt.abort();
        if (this.#current.node === undefined) return;
      }
      const member = this.#current.node;
      if (member === undefined && this.#current.error === "") {
        this.#current.checkNoStateOnDisk();
        throw new ClusterError("UNAVAILABLE", "This node is not part of a swarm");
      }
      this.#deps.stateDir.checkNoDockerSwarm();
      if (member?.isLocked === true && !force) throw lockedLeaveError();
      const manager = member?.manager();
      if (manager !== undefined && !force) {
        throw managerLeaveError(manager.peers().length);
      }
      // In state "error" the disk may still hold the whole cluster state, with a single file missing. A copy's may
      // be the newest.
      const isStopped = member === undefined || member.state.copyOf !== undefined;
      if (isStopped && !force && existsSync(this.#deps.stateDir.raft)) {
        throw erasingLeaveError();
      }
      await member?.leave();
      this.#starter.cancel();
      this.#current.markLeft();
      await this.#deps.stateDir.clearMember();
      await clearVolumeCommands(this.#deps.host.volumes, this.#deps);
      this.#deps.vault.close();
    });
  }

  /**
   * Opens this manager's keys and starts the manager. Throws FAILED_PRECONDITION unless it is locked; INVALID_ARGUMENT
   * and UNAUTHENTICATED for a wrong key, in Docker's words; INTERNAL when it cannot start, which leaves it in state
   * "error".
   */
  async unlock(unlockKey: string): Promise<void> {
    await this.#changeMembership(async () => {
      const member = this.#current.node;
      if (member?.isLocked !== true) {
        throw failedPrecondition("swarm is not locked");
      }
      try {
        await member.unlock(unlockKey);
      } catch (error) {
        if (member.isLocked) throw error;
        await member.stop();
        this.#current.markFailed(error);
        this.#starter.onStartFailed(error);
        throw notStartedError(error);
      }
    });
  }

  async stop(): Promise<void> {
    await this.#starter.stop();
    await this.#attempt?.abort();
    await this.#current.node?.stop();
  }

  #checkNotInSwarm(): void {
    if (
      this.#current.node !== undefined ||
      this.#current.error !== "" ||
      this.#attempt !== undefined
    ) {
      throw alreadyMemberError();
    }
    this.#current.checkNoStateOnDisk();
  }

  // Runs a user's request, after waiting for any background start attempt to finish.
  async #changeMembership<T>(work: () => Promise<T>): Promise<T> {
    await this.#starter.idle();
    return await this.#exclusively(work);
  }

  // Throws UNAVAILABLE while another change runs.
  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    if (this.#busy) {
      throw new ClusterError(
        "UNAVAILABLE",
        "another change of this node's swarm membership is under way; wait for it",
      );
    }
    this.#busy = true;
    try {
      return await work();
    } finally {
      this.#busy = false;
    }
  }
}
