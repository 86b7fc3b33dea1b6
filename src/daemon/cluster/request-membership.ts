import { Backoff } from "../../base/async/backoff.ts";
import { untilAborted } from "../../base/async/deadline.ts";
import { retry } from "../../base/async/retry.ts";
import type { Clock } from "../../base/clock.ts";
import {
  ClusterError,
  errorMessage,
  failedPrecondition,
  invalidArgument,
  isClusterError,
} from "../../base/errors.ts";
import { formatHostPort, splitHostPort } from "../../base/ip.ts";
import type { Random } from "../../base/random.ts";
import { outdatedText } from "../../base/version-skew.ts";
import { parseJoinToken } from "../../ca/join-token.ts";
import { type JoiningTunnel, joinCluster } from "../../ca/node/ca-client.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import type { JoinSwarmOptions } from "../../rest/backend.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import { probeReleaseAnonymously } from "../../rpc/release-probe.ts";
import { checkVxlanPort, findListenConflict } from "../config/needed-ports.ts";
import type { JoinWork } from "./join-attempt.ts";

const probeTimeoutMs = 5_000;

export interface MembershipDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** The host:port at which this node would listen as a manager. */
  readonly listenAddress: string;
  readonly dataPathAddress: string;
  readonly tunnel: JoiningTunnel;
}

/**
 * Requests a certificate from the given managers, one after another. Rejects with the error of the last one,
 * under the code that Docker's API has for it. If a manager does not answer at all, which may be due to a
 * firewall, it keeps asking until `signal` is aborted.
 */
export async function requestMembership(
  options: JoinSwarmOptions,
  deps: MembershipDeps,
  { signal, setWaitReason }: JoinWork,
): Promise<{ readonly identity: TlsIdentity; readonly vxlanPort: number }> {
  const { remoteAddresses, joinToken: token, availability } = options;
  const backoff = new Backoff({ initialMs: 500, maxMs: 5_000, random: deps.random });
  let suspectsFirewall = false;
  let vxlanPort = 0;
  const tryEachManager = async () => {
    let lastError: unknown = invalidArgument("at least 1 RemoteAddr is required to join");
    // Why this node could not listen as a manager. It matters only if the token turns out to be a manager token.
    const managerObstacle = await findListenConflict(deps.listenAddress);
    for (const remote of remoteAddresses) {
      signal.throwIfAborted();
      const address = withSwarmPort(remote);
      const request = {
        address,
        token,
        availability,
        managerObstacle,
        dataPathAddress: deps.dataPathAddress,
        tunnel: deps.tunnel,
        checkManager: (manager: string) => checkManagerRelease(manager, signal),
        checkVxlanPort: async (port: number) => {
          await checkVxlanPort(port);
          vxlanPort = port;
          // Without this, the manager would create a node for an attempt that was aborted.
          signal.throwIfAborted();
        },
      };
      try {
        return { identity: await untilAborted(joinCluster(request, deps), signal), vxlanPort };
      } catch (error) {
        lastError = apiError(error, address);
        if (isTransportError(error) && looksBlocked(error)) {
          suspectsFirewall = true;
          setWaitReason(unreachableAdvice(address));
        }
      }
    }
    throw lastError;
  };
  const when = (error: unknown) => suspectsFirewall && isTransportError(error);
  return await retry(tryEachManager, {
    when,
    signal,
    clock: deps.clock,
    delayMs: () => backoff.nextMs(),
  });
}

/** Throws UNKNOWN, as Docker does, for a malformed token. */
export function checkJoinToken(token: string): void {
  try {
    parseJoinToken(token);
  } catch (error) {
    throw isClusterError(error) ? asUnknownError(error) : error;
  }
}

/** `10.0.0.1` → `10.0.0.1:2377`. */
export function withSwarmPort(address: string): string {
  const { host, port } = splitHostPort(address, defaultSwarmPort);
  return formatHostPort(host, port);
}

/**
 * Whether the error comes from the connection, and not from a manager. Only such errors have the detail `sent`, which
 * says whether the request was sent.
 */
function isTransportError(error: unknown): boolean {
  return (
    isClusterError(error, "DEADLINE_EXCEEDED", "UNAVAILABLE") && error.details["sent"] !== undefined
  );
}

/** Whether a firewall may be the cause: most drop packets, and firewalld answers that the host is unreachable. */
function looksBlocked(error: unknown): boolean {
  return isClusterError(error, "DEADLINE_EXCEEDED") || errorMessage(error).includes("EHOSTUNREACH");
}

/** Says what an operator should check when a manager does not answer. */
function unreachableAdvice(address: string): string {
  const { host, port } = splitHostPort(address, defaultSwarmPort);
  return `${host} does not answer at port ${port}/tcp: check that a manager listens there, and that every firewall on the way allows ${port}/tcp`;
}

function apiError(error: unknown, address: string): unknown {
  if (isClusterError(error, "FAILED_PRECONDITION")) return asUnknownError(error);
  if (!isClusterError(error, "UNAVAILABLE") || error.details["sent"] !== "no") return error;
  const text = `${error.message}; ${unreachableAdvice(address)}`;
  return new ClusterError("UNAVAILABLE", text, { details: error.details, cause: error });
}

// Docker's API answers 500 for a token that is malformed or belongs to another cluster, and clients expect that.
function asUnknownError(error: ClusterError): ClusterError {
  return new ClusterError("UNKNOWN", error.message, { cause: error });
}

/** Throws FAILED_PRECONDITION for a manager that is older than the previous release. */
async function checkManagerRelease(address: string, signal: AbortSignal): Promise<void> {
  const limited = AbortSignal.any([signal, AbortSignal.timeout(probeTimeoutMs)]);
  if ((await probeReleaseAnonymously(address, limited)) === "outdated")
    throw failedPrecondition(outdatedText(`the manager at ${address}`));
  signal.throwIfAborted();
}
