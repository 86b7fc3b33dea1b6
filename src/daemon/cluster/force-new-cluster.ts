import { failedPrecondition } from "../../base/errors.ts";
import { splitHostPort } from "../../base/ip.ts";
import { newRaftId } from "../../manager/membership/raft-membership.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import type { InitSwarmOptions } from "../../rest/backend.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import type { RequestedAddresses } from "../config/addresses.ts";
import type { MemberState } from "../state/member-file.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import { chooseOwnAddresses } from "./own-addresses.ts";

/** Docker's CLI sends this when the user gives no --listen-addr. */
const clientDefaultListenAddress = "0.0.0.0:2377";

/**
 * The addresses of a manager after --force-new-cluster. Addresses that are not given stay unchanged, with two
 * exceptions: a data path address that equalled the advertised address follows it, and an advertised port that equalled
 * the listen port follows that.
 */
export function forcedAddresses(
  state: Pick<MemberState, "advertiseAddress" | "listenAddress" | "dataPathAddress">,
  requested: Pick<InitSwarmOptions, "advertiseAddress" | "listenAddress" | "dataPathAddress">,
): RequestedAddresses {
  const { host, port } = splitHostPort(state.advertiseAddress, defaultSwarmPort);
  const dataPathFollows = requested.advertiseAddress !== "" && state.dataPathAddress === host;
  // The two ports differ only when NAT maps one to the other.
  const portsMatch = port === splitHostPort(state.listenAddress, defaultSwarmPort).port;
  // The CLI's default listen address counts as a choice only if the user also advertises the default port.
  const movesToDefaultPort =
    portsMatch &&
    port !== defaultSwarmPort &&
    requested.advertiseAddress.endsWith(`:${defaultSwarmPort}`);
  const hasExplicitListen =
    requested.listenAddress !== "" &&
    (requested.listenAddress !== clientDefaultListenAddress || movesToDefaultPort);
  // An advertised address without a port gets the listen port. An empty data path address becomes the advertised IP.
  const defaultAdvertise = hasExplicitListen && portsMatch ? host : state.advertiseAddress;
  const defaultDataPath = dataPathFollows ? "" : state.dataPathAddress;
  return {
    advertise: requested.advertiseAddress || defaultAdvertise,
    listen: hasExplicitListen ? requested.listenAddress : state.listenAddress,
    dataPath: requested.dataPathAddress || defaultDataPath,
  };
}

/** Throws FAILED_PRECONDITION unless this node has a manager's certificate and log. */
export function checkWasManager(state: MemberState, identity: TlsIdentity): void {
  if (identity.role === "manager" && state.raftId !== 0) return;
  throw failedPrecondition(
    'This node is not a swarm manager: only a manager has the state that a new cluster can be forced from. Run it on a manager, or restore a backup with "skep swarm restore".',
  );
}

/** The member state with which this manager continues as the only manager of its cluster. */
export function forcedManagerState(
  state: MemberState,
  options: InitSwarmOptions,
  { config, random }: NodeRunnerDeps,
): MemberState {
  const { advertise, listen, dataPath } = forcedAddresses(state, options);
  const addresses = {
    advertiseAddress: advertise,
    listenAddress: listen,
    dataPathAddress: dataPath,
  };
  const keepsAddresses =
    options.advertiseAddress === "" &&
    options.dataPathAddress === "" &&
    listen === state.listenAddress;
  const chosen = chooseOwnAddresses(addresses, config);
  const hasMoved = chosen.advertiseAddress !== state.advertiseAddress;
  return {
    ...state,
    ...chosen,
    ...(hasMoved && { movedFrom: state.advertiseAddress }),
    ...(keepsAddresses && { origins: state.origins }),
    // With a new id, messages that the other managers still send to the old one are refused.
    raftId: newRaftId(new Set([state.raftId]), random),
    takingOver: "force-new-cluster",
    isRemoved: undefined,
    copyOf: undefined,
  };
}
