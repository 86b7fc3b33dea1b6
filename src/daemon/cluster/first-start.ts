import { KeyFile } from "../../ca/node/key-file.ts";
import { createInitialCluster, type NewCluster } from "../../manager/cluster-init.ts";
import type { ReadBackup } from "../../manager/recovery/backup.ts";
import { validateAddressPools, validateClusterSpec } from "../../model/validate/cluster.ts";
import type { InitSwarmOptions, JoinSwarmOptions } from "../../rest/backend.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import type { ChosenAddresses } from "../config/addresses.ts";
import { checkManagerPorts } from "../config/needed-ports.ts";
import type { MemberState } from "../state/member-file.ts";
import { joiningTunnel, withEncryptionDecided } from "./first-encryption.ts";
import type { JoinWork } from "./join-attempt.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import { requestMembership, withSwarmPort } from "./request-membership.ts";
import { createRestoredMember, seedRaft } from "./restore.ts";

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
export async function prepareInit(
  options: InitSwarmOptions,
  addresses: ChosenAddresses,
  deps: NodeRunnerDeps,
): Promise<FirstStart> {
  validateAddressPools(options.addressPools, options.subnetSize);
  validateClusterSpec(options.spec);
  await checkManagerPorts(addresses.listenAddress, options.dataPathPort);
  const spec = await withEncryptionDecided(options, addresses, deps);
  const routes = await deps.host.overlay.readHostRoutes();
  const bootstrap = createInitialCluster(
    {
      ...options,
      spec,
      address: addresses.advertiseAddress,
      vxlanPort: options.dataPathPort,
      routes,
    },
    { random: deps.random, nowMs: deps.clock.now() },
  );
  const { identity, raftId } = bootstrap;
  const state: MemberState = {
    formatVersion: 1,
    nodeId: identity.nodeId,
    clusterId: identity.clusterId,
    ...addresses,
    raftId,
    managers: [addresses.advertiseAddress],
    isBeginning: true, // Cleared once this manager leads. Until then the Raft log does not contain the cluster.
  };
  return {
    state,
    identity,
    bootstrap,
    save: () => new KeyFile(deps.stateDir.certificates).save(identity),
  };
}

/** For `swarm restore`. */
export async function prepareRestore(
  backup: ReadBackup,
  addresses: ChosenAddresses,
  deps: NodeRunnerDeps,
): Promise<FirstStart> {
  const member = await createRestoredMember(backup, addresses, deps);
  const { state, identity } = member;
  const save = async (): Promise<void> => {
    await deps.vault.open(state);
    await deps.vault.saveIdentity(identity);
    await seedRaft(deps.stateDir.raft, member, backup, deps);
  };
  return { state, identity, save };
}

/** For `swarm join`. Asks the managers for a certificate. */
export async function prepareJoin(
  options: JoinSwarmOptions,
  addresses: ChosenAddresses,
  work: JoinWork,
  deps: NodeRunnerDeps,
): Promise<FirstStart> {
  const { stateDir, clock, random } = deps;
  const { listenAddress, dataPathAddress } = addresses;
  const tunnel = joiningTunnel(dataPathAddress, deps);
  // Refresh the host's routes now, because a network may be created before the next periodic repair reads them.
  await deps.host.overlay.readHostRoutes();
  const { identity, vxlanPort } = await requestMembership(
    options,
    { clock, random, listenAddress, dataPathAddress, tunnel },
    work,
  );
  const state: MemberState = {
    formatVersion: 1,
    nodeId: identity.nodeId,
    clusterId: identity.clusterId,
    ...addresses,
    vxlanPort,
    raftId: 0, // A manager gets its ID when it joins the Raft group.
    managers: options.remoteAddresses.map(withSwarmPort),
  };
  return { state, identity, save: () => new KeyFile(stateDir.certificates).save(identity) };
}
