import type { NodeJson } from "../../../api/wire/node.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Session } from "../../session.ts";
import { persistently, throwIf } from "../each-host.ts";
import { ask, type ExaminedHost, readDaemon } from "../examine-hosts.ts";
import { lastLines } from "../failures.ts";
import { bootIdWord } from "../host-facts.ts";
import { strangerProblem } from "../host-problems.ts";
import type { RemoteHost } from "../remote-host.ts";
import { nameOf } from "../upgrade-order.ts";

/** `ufw limit ssh` refuses the sixth connection in 30 seconds. */
const loginPauseMs = 7_000;

/** Ends the boot in which the host was examined, and waits until it can be logged in to in another one. */
export async function rebootHost(
  session: Session,
  node: NodeJson,
  { remote, facts }: ExaminedHost,
  timeoutMs: number,
): Promise<void> {
  const hasRebooted = async () => !(await remote.run(`echo ${bootIdWord}`)).includes(facts.bootId);
  if (await hasRebooted()) return;
  session.interrupted.throwIfAborted();
  session.print(`${nameOf(node)}: rebooting`);
  // The shutdown may end the connection before the answer.
  const result = await remote.try("systemctl reboot").catch(() => undefined);
  if (result !== undefined && result.exitCode !== 0 && result.exitCode < 128)
    throw new Error(`it refuses to reboot: ${lastLines(result.stderr)}`);
  const look = async (): Promise<void> => {
    await remote.close();
    if (!(await hasRebooted())) throw new Error("it has not gone down yet.");
  };
  await persistently(session, timeoutMs, look, loginPauseMs).catch((cause: unknown) => {
    throw new Error(
      `it has not come back from its reboot: ${errorMessage(cause)}\nLook at its console. If it is lost, run "skep node retire ${nameOf(node)}".`,
      { cause },
    );
  });
}

/** Waits until the host's daemon is that node again, and unlocks it. */
export function awaitDaemon(
  session: Session,
  node: NodeJson,
  remote: RemoteHost,
  UnlockKey: string,
  timeoutMs: number,
): Promise<void> {
  return persistently(session, timeoutMs, async () => {
    // Looking for the socket costs a small host much less than a request does.
    const daemon = await remote
      .run(`[ -S ${remote.socket} ]`)
      .then(() => readDaemon(remote.client))
      .catch(() => undefined);
    throwIf(strangerProblem(daemon, node));
    if (daemon?.state === "locked") await remote.client.swarm.unlock({ UnlockKey });
    if (daemon?.state !== "active")
      throw new Error('it has not returned to the swarm.\n"skep info" there says why.');
    // The others may not have noticed its absence, but it answers this only with a leader.
    if (daemon.isManager) await ask(remote.client.nodes.list);
  });
}
