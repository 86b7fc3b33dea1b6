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
import type { NewCluster } from "../../manager/cluster-init.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";

/** What a node needs to start in a swarm for the first time. Nothing of it is on the disk yet. */
export interface FirstStart {
  readonly state: MemberState;
  readonly identity: TlsIdentity;
  /** Only for the first manager of a new cluster. */
  readonly bootstrap?: NewCluster;
  /** Writes all that the node needs on its disk besides `state`. */
  readonly save: () => Promise<void>;
}

/** For `swarm init`. Throws when the options are wrong, or a port is in use. */
export async function firstManager(options: InitSwarmOptions, addresses: ChosenAddresses, deps: NodeRunnerDeps): Promise<FirstStart> {
  validateAddressPools(options.addressPools, options.subnetSize);
  validateClusterSpec(options.spec);
  await checkManagerPorts(addresses.listenAddress, options.dataPathPort);
  const { bootstrap, state } = newCluster(options, addresses, deps);
  const { identity } = bootstrap;
  return { state, identity, bootstrap, save: () => new KeyFile(deps.stateDir.certificates).save(identity) };
}

/** For `swarm restore`. */
export async function restoredManager(backup: Parameters<typeof newMember>[0], addresses: ChosenAddresses, deps: NodeRunnerDeps): Promise<FirstStart> {
  const member = await newMember(backup, addresses, deps);
  const { state, identity } = member;
  const save = async (): Promise<void> => {
    await deps.vault.open(state);
    await deps.vault.saveIdentity(identity);
    await seedRaft(deps.stateDir.raft, member, backup, deps);
  };
  return { state, identity, save };
}

/** For `swarm join`. Asks the managers for a certificate. */
export async function joinedNode(options: JoinSwarmOptions, addresses: ChosenAddresses, work: JoinWork, { stateDir, clock, random }: NodeRunnerDeps): Promise<FirstStart> {
  const { listenAddress } = addresses;
  const identity = await requestMembership(options, { clock, random, listenAddress }, work);
  const state: MemberState = {
    formatVersion: 1,
    nodeId: identity.nodeId,
    clusterId: identity.clusterId,
    ...addresses,
    raftId: 0,
    managers: options.remoteAddresses.map(withSwarmPort),
  };
  return { state, identity, save: () => new KeyFile(stateDir.certificates).save(identity) };
}
