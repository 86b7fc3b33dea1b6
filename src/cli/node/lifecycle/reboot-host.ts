import type { NodeJson } from "../../../api/wire/node.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Session } from "../../session.ts";
import { retryUntilTimeout, throwIfProblem } from "../each-host.ts";
import { callWithTimeout, type ExaminedHost, readDaemon } from "../examine-hosts.ts";
import { lastLines } from "../failures.ts";
import { bootIdExpression } from "../host-info.ts";
import { identityProblem } from "../host-problems.ts";
import type { RemoteHost } from "../remote-host.ts";
import { nodeDisplayName } from "../upgrade-order.ts";

/** `ufw limit ssh` refuses the sixth connection in 30 seconds. */
const loginRetryDelayMs = 7_000;

/** Reboots the host, unless its boot ID has changed since it was examined, and waits until ssh works again. */
export async function rebootHost(
  session: Session,
  node: NodeJson,
  { remote, info }: ExaminedHost,
  timeoutMs: number,
): Promise<void> {
  const hasRebooted = async () =>
    !(await remote.run(`echo ${bootIdExpression}`)).includes(info.bootId);
  if (await hasRebooted()) return;
  session.interrupted.throwIfAborted();
  session.print(`${nodeDisplayName(node)}: rebooting`);
  // The shutdown may drop the connection or kill the command (exit code 128 and above) before it returns.
  const result = await remote.try("systemctl reboot").catch(() => undefined);
  if (result !== undefined && result.exitCode !== 0 && result.exitCode < 128)
    throw new Error(`it refuses to reboot: ${lastLines(result.stderr)}`);
  const checkRebooted = async (): Promise<void> => {
    await remote.close();
    if (!(await hasRebooted())) throw new Error("it has not gone down yet.");
  };
  await retryUntilTimeout(session, timeoutMs, checkRebooted, loginRetryDelayMs).catch(
    (cause: unknown) => {
      throw new Error(
        `it has not come back from its reboot: ${errorMessage(cause)}\nLook at its console. If it is lost, run "skep node retire ${nodeDisplayName(node)}".`,
        { cause },
      );
    },
  );
}

/** Waits until the host's daemon has rejoined as `node`, unlocking it if needed. */
export function awaitDaemon(
  session: Session,
  node: NodeJson,
  remote: RemoteHost,
  UnlockKey: string,
  timeoutMs: number,
): Promise<void> {
  return retryUntilTimeout(session, timeoutMs, async () => {
    // Check for the socket first, which is much cheaper for a small host than an API request.
    const daemon = await remote
      .run(`[ -S ${remote.socket} ]`)
      .then(() => readDaemon(remote.client))
      .catch(() => undefined);
    throwIfProblem(identityProblem(daemon, node));
    if (daemon?.state === "locked") await remote.client.swarm.unlock({ UnlockKey });
    if (daemon?.state !== "active")
      throw new Error('it has not returned to the swarm.\n"skep info" there says why.');
    // Its node status may be stale, but this request succeeds only once the manager has reached a leader.
    if (daemon.isManager) await callWithTimeout(remote.client.nodes.list);
  });
}
