import { failedPrecondition } from "../../base/errors.ts";
import { splitHostPort } from "../../base/ip.ts";
import { newRaftId } from "../../manager/membership/raft-membership.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import type { InitSwarmOptions } from "../../rest/backend.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import type { WantedAddresses } from "../config/addresses.ts";
import type { MemberState } from "../state/member-file.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import { chooseOwnAddresses } from "./own-addresses.ts";

/** Docker's CLI sends this when the user gives no --listen-addr. */
const clientDefaultListenAddress = "0.0.0.0:2377";

/**
 * Pure: the addresses of a manager with which a new cluster is forced. An address that is not given stays as
 * it is, except that a data path address equal to the old advertised address changes with it, and so does an advertised
 * port equal to the old listening port.
 */
export function forcedAddresses(
  state: Pick<MemberState, "advertiseAddress" | "listenAddress" | "dataPathAddress">,
  wanted: Pick<InitSwarmOptions, "advertiseAddress" | "listenAddress" | "dataPathAddress">,
): WantedAddresses {
  const { host, port } = splitHostPort(state.advertiseAddress, defaultSwarmPort);
  const moves = wanted.advertiseAddress !== "" && state.dataPathAddress === host;
  // Otherwise NAT leads from the one port to the other.
  const hasOnePort = port === splitHostPort(state.listenAddress, defaultSwarmPort).port;
  const movesToDefaultPort =
    hasOnePort &&
    port !== defaultSwarmPort &&
    wanted.advertiseAddress.endsWith(`:${defaultSwarmPort}`);
  const namesListen =
    wanted.listenAddress !== "" &&
    (wanted.listenAddress !== clientDefaultListenAddress || movesToDefaultPort);
  return {
    advertise:
      wanted.advertiseAddress || (namesListen && hasOnePort ? host : state.advertiseAddress),
    listen: namesListen ? wanted.listenAddress : state.listenAddress,
    dataPath: wanted.dataPathAddress || (moves ? "" : state.dataPathAddress),
  };
}

/** Throws FAILED_PRECONDITION unless this node has a manager's certificate and log. */
export function checkWasManager(state: MemberState, identity: TlsIdentity): void {
  if (identity.role === "manager" && state.raftId !== 0) return;
  throw failedPrecondition(
    'This node is not a swarm manager: only a manager has the state that a new cluster can be forced from. Run it on a manager, or restore a backup with "skep swarm restore".',
  );
}

/** The state with which a manager goes on as the only one of its cluster. */
export function forcedManager(
  state: MemberState,
  options: InitSwarmOptions,
  { config, random }: NodeRunnerDeps,
): MemberState {
  const { advertise, listen, dataPath } = forcedAddresses(state, options);
  const given = { advertiseAddress: advertise, listenAddress: listen, dataPathAddress: dataPath };
  const namesNone =
    `${options.advertiseAddress}${options.dataPathAddress}` === "" &&
    listen === state.listenAddress;
  return {
    ...state,
    ...chooseOwnAddresses(given, config),
    ...(namesNone && { origins: state.origins }),
    // With a new id, messages that the other managers still send to the old one are refused.
    raftId: newRaftId(new Set([state.raftId]), random),
    takingOver: "force-new-cluster",
    isRemoved: undefined,
  };
}
