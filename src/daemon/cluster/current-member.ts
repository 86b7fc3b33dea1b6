import { networkInterfaces } from "node:os";
import { errorMessage, failedPrecondition } from "../../base/errors.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import { addressWarnings } from "../config/addresses.ts";
import type { MemberState } from "../state/member-file.ts";
import type { SwarmView } from "../state/swarm-view.ts";
import { checkNotClonedManager, hostProbes } from "./copied-manager.ts";
import type { FirstStart } from "./first-start.ts";
import { isTemporary } from "./member-starter.ts";
import { lateMemberText } from "./membership-errors.ts";
import { NodeRunner } from "./node-runner.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";

export interface MemberDeps extends NodeRunnerDeps {
  /** The other parts of the daemon read this node's membership from it. */
  readonly view: SwarmView;
}

/** Holds the running swarm node, or the error that stopped it, and keeps `SwarmView` and the state on disk in sync. */
export class CurrentMember {
  node: NodeRunner | undefined;
  error = "";
  readonly #deps: MemberDeps;

  constructor(deps: MemberDeps) {
    this.#deps = deps;
  }

  async startFromDisk(): Promise<void> {
    if (this.node !== undefined) return;
    try {
      const member = await resumeMember(this.#deps);
      if (member === undefined) this.markLeft();
      else this.#markStarted(member);
    } catch (error) {
      this.markFailed(error);
      throw error;
    }
  }

  async stopForTakeover(): Promise<void> {
    await this.node?.stop();
    this.node = undefined;
    const willStartAgain = true;
    this.#deps.view.markStopped(willStartAgain);
    this.#deps.stateDir.checkNoDockerSwarm();
  }

  /** Starts the stopped node as the only manager of its cluster. */
  async takeOver(state: MemberState, identity: TlsIdentity): Promise<void> {
    await this.#deps.stateDir.writeMember({ ...state, managers: [state.advertiseAddress] });
    this.#deps.view.markStarting(state);
    this.#markStarted(await NodeRunner.start(state, identity, this.#deps));
  }

  /** Writes the new membership to disk and starts the node with it. If that fails, it deletes the membership again. */
  async startNewMembership({ state, identity, bootstrap, save }: FirstStart): Promise<NodeRunner> {
    const { stateDir } = this.#deps;
    // Check again, because a join may have waited a long time since the first check.
    this.checkNoStateOnDisk();
    try {
      // `isBeginning` marks the state as incomplete, so that it is discarded after a crash.
      await stateDir.writeMember({ ...state, isBeginning: true });
      await save();
      // The first manager of a new cluster keeps the mark until it leads. Any other node is complete now.
      if (!state.isBeginning) await stateDir.writeMember(state);
      this.#deps.view.markStarting(state);
      const member = await NodeRunner.start(state, identity, this.#deps, {
        bootstrap,
        isNew: true,
      });
      this.#markStarted(member);
      if (bootstrap) this.#deps.users.forgetEarlierSwarm();
      for (const warning of addressWarnings(member.state, networkInterfaces()))
        this.#deps.log.warn({}, warning);
      return member;
    } catch (error) {
      this.markLeft();
      await stateDir.clearMember();
      this.#deps.vault.close();
      throw error;
    }
  }

  markFailed(error: unknown): void {
    this.node = undefined;
    this.error = errorMessage(error);
    this.#deps.view.markStopped(isTemporary(error));
  }

  markLeft(): void {
    this.node = undefined;
    this.error = "";
    this.#deps.view.markLeft();
    this.#deps.users.revokeAll();
  }

  /** Throws if swarm state has appeared on disk since startup, for example because its disk was mounted late. */
  checkNoStateOnDisk(): void {
    const { stateDir } = this.#deps;
    if (stateDir.hasMember()) throw failedPrecondition(lateMemberText(stateDir.swarm));
  }

  #markStarted(member: NodeRunner): void {
    this.node = member;
    this.error = "";
    this.#deps.view.markStarted(member);
  }
}

/** Starts the node in the swarm that its state folder names. Resolves with undefined if it is in none. */
async function resumeMember(deps: MemberDeps): Promise<NodeRunner | undefined> {
  const { stateDir, vault, log } = deps;
  const state = await stateDir.readMember();
  if (state === undefined) return undefined;
  if (state.isBeginning) {
    log.warn(
      {},
      "the daemon ended before this node was in a swarm; run init, join or restore again",
    );
    await stateDir.clearMember();
    return undefined;
  }
  deps.view.markStarting(state);
  await vault.open(state);
  const identity = await vault.loadIdentity();
  const writeMember = (changed: MemberState) => stateDir.writeMember(changed);
  await checkNotClonedManager(state, { ...hostProbes(identity.rootCaPem), writeMember });
  return await NodeRunner.start(state, identity, deps);
}
