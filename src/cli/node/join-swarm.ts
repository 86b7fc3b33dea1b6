import { encryptedLabel, plainInitCommand } from "../../api/syntax/network-settings.ts";
import { sshIn, sshLabel } from "../../api/syntax/ssh-label.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { errorMessage } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { Session } from "../session.ts";
import { managerPorts, type NewHost } from "./check-new-hosts.ts";
import { checkPorts } from "./closed-ports.ts";
import { retryUntilTimeout } from "./each-host.ts";
import { callWithTimeout, type ExaminedHost, readDaemon } from "./examine-hosts.ts";
import { hostText } from "./host-flags.ts";
import { errorProblem } from "./host-problems.ts";
import { isNodeHealthy } from "./upgrade-order.ts";

const readyMsMax = 120_000;

/** Makes a swarm with the host as its first manager. Without `isEncrypted`, the daemon's default applies. */
export async function initSwarm(
  session: Session,
  host: NewHost,
  isEncrypted: boolean | undefined,
): Promise<void> {
  const Labels = isEncrypted === undefined ? {} : { [encryptedLabel]: String(isEncrypted) };
  const onWarning = (text: string): void => session.warn(`${host.name}: ${text}`);
  await host.remote.client.swarm
    .init({ ...addressesOf(host), Spec: { Labels } }, { onWarning })
    .catch((cause: unknown) => {
      const text = errorMessage(cause).replace(plainInitCommand, "skep node add --no-encrypted");
      throw new Error(text, { cause });
    });
}

/** Joins the host to the swarm. Uses the API, so that the token does not appear in the host's process list. */
export async function joinSwarm(
  session: Session,
  host: NewHost,
  Availability: "active" | "pause",
): Promise<void> {
  const managers = managerPorts(await callWithTimeout(session.client.nodes.list));
  await checkPorts(host.remote, managers);
  const { JoinTokens } = await callWithTimeout(session.client.swarm.inspect);
  const body = {
    ...addressesOf(host),
    Availability,
    RemoteAddrs: managers.map(({ ip, port }) => formatHostPort(ip, port)),
    JoinToken: host.role === "manager" ? JoinTokens.Manager : JoinTokens.Worker,
  };
  const { client } = host.remote;
  const onWarning = (text: string): void => session.warn(`${host.name}: ${text}`);
  await client.swarm.join(body, { onWarning }).catch(async (cause: unknown) => {
    // A slow join continues in the background, so fail only if the daemon is still inactive.
    if ((await readDaemon(client)).state !== "inactive") return;
    throw new Error(`it cannot join: ${errorMessage(cause)}\n${doctorHint}`, { cause });
  });
}

/** Waits until the host's node is ready, and stores its ssh address in a node label. */
export async function awaitNode(session: Session, host: ExaminedHost): Promise<NodeJson> {
  const address = hostText(host.remote.address);
  const node = await retryUntilTimeout(session, readyMsMax, async () => {
    const daemon = await readDaemon(host.remote.client);
    // A freshly started daemon may only now learn that the swarm rejects it. Return the error, because a thrown one
    // would be retried.
    const problem = errorProblem(daemon);
    if (problem !== undefined) return new Error(problem);
    const node = (await callWithTimeout(session.client.nodes.list)).find(
      ({ ID }) => ID === daemon.nodeId,
    );
    if (node === undefined || !isNodeHealthy(node))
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

// Omits the advertise address if the host has only one, so that the node follows later address changes.
function addressesOf({ ip, port, info }: NewHost): {
  ListenAddr: string;
  AdvertiseAddr: string;
} {
  const isOnly = info.addresses.length === 1 && info.addresses[0]?.ip === ip;
  return { ListenAddr: `0.0.0.0:${port}`, AdvertiseAddr: isOnly ? "" : formatHostPort(ip, port) };
}
