import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { sleep } from "../../base/clock.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { KeyFile } from "../../ca/node/key-file.ts";
import { newRaftId } from "../../manager/membership/raft-membership.ts";
import { readBackup } from "../../manager/recovery/backup.ts";
import { validateAddressPools, validateClusterSpec } from "../../model/validate/cluster.ts";
import type { SwarmStateData } from "../../rest/backend/node-info.ts";
import type { RestoredSwarm, RestoreSwarmOptions } from "../../rest/backend/swarm-backup.ts";
import type { InitSwarmOptions, JoinSwarmOptions } from "../../rest/backend.ts";
import { addressWarnings, type ChosenAddresses, chooseAddresses } from "../config/addresses.ts";
import { checkManagerPorts } from "../config/needed-ports.ts";
import { checkWasManager, forcedAddresses } from "./force-new-cluster.ts";
import { JoinAttempt, type JoinWork } from "./join-attempt.ts";
import type { MemberState } from "./member-file.ts";
import { isTemporary, MemberStarter } from "./member-starter.ts";
import {
  alreadyMemberError,
  erasingLeaveError,
  lockedError,
  lockedLeaveError,
  managerLeaveError,
  notStartedError,
} from "./membership-errors.ts";
import { newCluster } from "./new-cluster.ts";
import { NodeRunner } from "./node-runner.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import { isTokenOfOwnCluster } from "./own-cluster-token.ts";
import { checkJoinToken, requestMembership, withSwarmPort } from "./request-membership.ts";
import { newMember, seedRaft } from "./restore.ts";
import { stateOfMember, stateWithoutMember } from "./swarm-state.ts";
import type { SwarmView } from "./swarm-view.ts";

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
    return await NodeRunner.start(state, await vault.loadIdentity(), deps);
  }

