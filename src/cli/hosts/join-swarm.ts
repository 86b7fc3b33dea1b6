import { sshIn, sshLabel } from "../../api/syntax/ssh-label.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { errorMessage } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { Session } from "../session.ts";
import { managerPorts, type NewHost } from "./check-new-hosts.ts";
import { checkPorts } from "./closed-ports.ts";
import { persistently } from "./each-host.ts";
import { ask, type ExaminedHost, readDaemon } from "./examine-hosts.ts";
import { hostText } from "./host-flags.ts";
import { errorProblem } from "./host-problems.ts";
import { isWorking } from "./upgrade-order.ts";

const readyMsMax = 120_000;

/** Makes a swarm with the host as its first manager. */
export async function initSwarm(host: NewHost, isEncrypted: boolean): Promise<void> {
  const { ListenAddr, AdvertiseAddr } = addressesOf(host);
  const flags = `--listen-addr ${ListenAddr} --advertise-addr '${AdvertiseAddr}' ${isEncrypted ? "--encrypted" : ""}`;
  // The output has a token.
  await host.remote.run(`skep --host unix://${host.remote.socket} swarm init ${flags} >/dev/null`);
}

/** Joins the host to the swarm. The token travels in a request's body, where other users cannot see it. */
export async function joinSwarm(
  session: Session,
  host: NewHost,
  Availability: "active" | "pause",
): Promise<void> {
  const managers = managerPorts(await ask(session.client.nodes.list));
  await checkPorts(host.remote, managers);
  const { JoinTokens } = await ask(session.client.swarm.inspect);
  const body = {
    ...addressesOf(host),
    Availability,
    RemoteAddrs: managers.map(({ ip, port }) => formatHostPort(ip, port)),
    JoinToken: host.role === "manager" ? JoinTokens.Manager : JoinTokens.Worker,
  };
  const { client } = host.remote;
  const onWarning = (text: string): void => session.warn(`${host.name}: ${text}`);
  await client.swarm.join(body, { onWarning }).catch(async (cause: unknown) => {
    // A slow attempt goes on in the background.
    if ((await readDaemon(client)).state !== "inactive") return;
    throw new Error(`it cannot join: ${errorMessage(cause)}\n${doctorHint}`, { cause });
  });
}

/** Waits until the host's node works, and notes in its label how it is reached by ssh. */
export async function awaitNode(session: Session, host: ExaminedHost): Promise<NodeJson> {
  const address = hostText(host.remote.address);
  const node = await persistently(session, readyMsMax, async () => {
    const daemon = await readDaemon(host.remote.client);
    // A daemon that has just started learns of a refusal only now. It is not thrown, because that would be retried.
    const problem = errorProblem(daemon);
    if (problem !== undefined) return new Error(problem);
    const node = (await ask(session.client.nodes.list)).find(({ ID }) => ID === daemon.nodeId);
    if (node === undefined || !isWorking(node))
      throw new Error(`its node has not become ready.\n${doctorHint}`);
    if (sshIn(node.Spec.Labels) === address) return node;
    await session.client.nodes.update(
      node.ID,
      { ...node.Spec, Labels: { ...node.Spec.Labels, [sshLabel]: address } },
      { version: node.Version.Index },
    );
    return node;
  });
  if (node instanceof Error) throw node;
  session.print(`${host.name}: ${node.Description.Hostname} is ready as a ${node.Spec.Role}`);
  return node;
}

const doctorHint =
  'Each manager, also a new one, must be reached at its port, usually 2377/tcp. "skep system doctor" on it and on a manager names closed ports.';

// A node follows a change of its host's only address, unless that address was given to it.
function addressesOf({ ip, port, facts }: NewHost): { ListenAddr: string; AdvertiseAddr: string } {
  const isOnly = facts.addresses.length === 1 && facts.addresses[0]?.ip === ip;
  return { ListenAddr: `0.0.0.0:${port}`, AdvertiseAddr: isOnly ? "" : formatHostPort(ip, port) };
}
