import type { SwarmView } from "../state/swarm-view.ts";
import { checkIsNoCopy } from "./copied-manager.ts";
import { NodeRunner } from "./node-runner.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";

export interface MemberDeps extends NodeRunnerDeps {
  /** The other parts of the daemon read this node's membership from it. */
  readonly view: SwarmView;
}

/** Starts the node in the swarm that its state folder names. Resolves with undefined if it is in none. */
export async function resumeMember(deps: MemberDeps): Promise<NodeRunner | undefined> {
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
  deps.view.starting(state);
  await vault.open(state);
  const identity = await vault.loadIdentity();
  await checkIsNoCopy(state, identity.rootCaPem);
  return await NodeRunner.start(state, identity, deps);
}
