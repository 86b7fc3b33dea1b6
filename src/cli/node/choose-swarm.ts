import { errorMessage } from "../../base/errors.ts";
import { ApiClient } from "../../client/connection/client.ts";
import {
  type Contexts,
  contextsPath,
  defaultHost,
  readContexts,
  writeContexts,
} from "../../client/connection/contexts.ts";
import { type Endpoint, parseAddress } from "../../client/connection/endpoint.ts";
import type { Session } from "../session.ts";
import { callWithTimeout, type ExaminedHost, readDaemon } from "./examine-hosts.ts";
import { hostText, isContextName } from "./host-flags.ts";
import { findPreviousNode } from "./replace-node.ts";

/** The swarm that the context of `node add` points to. If neither field is set, a new swarm may be created. */
export interface KnownSwarm {
  readonly client?: ApiClient;
  /** Set if the context belongs to a swarm, but none of its managers responded. */
  readonly unreachable?: Endpoint & { readonly why: string };
}

const otherSwarmHint = "For another swarm, give a new --name.";

/** Looks for a swarm through the context `name`, or else through the session's daemon. */
export async function findKnownSwarm(
  session: Session,
  name: string | undefined,
  firstHost: string | undefined,
): Promise<KnownSwarm> {
  const client = name === undefined ? session.client : clientOfContext(name);
  if (client === undefined) return {};
  let why = `${client.host} is not a working manager.`;
  const daemon = await readDaemon(client).catch((cause: unknown) => {
    why = errorMessage(cause);
  });
  if (daemon?.isManager) return { client };
  const { endpoint } = client;
  const address = parseAddress(client.host);
  const isInactive = daemon?.state === "inactive";
  const listsSeveralManagers = endpoint.host.includes(",");
  if (endpoint.context !== undefined || listsSeveralManagers) {
    // A stored context may have no cluster ID, but those from `node add` always have a socket path.
    const hadSwarm =
      endpoint.cluster !== undefined || (address.kind === "ssh" && address.path !== undefined);
    return isInactive && !hadSwarm ? {} : { unreachable: { ...endpoint, why } };
  }
  // Without a context, the client targets the local daemon, which may be absent or be dockerd.
  const isLocal = [defaultHost(), process.env["DOCKER_HOST"]].includes(client.host);
  // The first host to add may not have Skep installed yet.
  const isFirstHost = address.kind === "ssh" && address.host === firstHost;
  const mayLackDaemon = isLocal || isFirstHost;
  if (isInactive || (!daemon && mayLackDaemon)) return {};
  throw new Error(`${why}\nUse the context of a manager. ${otherSwarmHint}`);
}

/**
 * Finds a manager among `hosts` for the others to join: one from the unreachable context's swarm, or else one whose
 * swarm contains the first host.
 */
export async function findManagerAmong(
  hosts: readonly ExaminedHost[],
  { unreachable }: KnownSwarm,
): Promise<ExaminedHost | undefined> {
  const [first] = hosts;
  for (const host of hosts.filter(({ daemon }) => daemon?.isManager)) {
    const { swarm, nodes } = host.remote.client;
    if (unreachable?.cluster !== undefined) {
      if ((await callWithTimeout(swarm.inspect)).ID === unreachable.cluster.id) return host;
    } else if (first !== undefined) {
      const members = await callWithTimeout(nodes.list);
      const isMember = members.some(({ ID }) => ID === first.daemon?.nodeId);
      // A reinstalled host is recognized by its hostname.
      if (isMember || findPreviousNode(first, members, true)) return host;
    }
  }
  if (unreachable === undefined) return undefined;
  const removeContextHint =
    unreachable.context === undefined
      ? ""
      : ` If it is gone for good, or never was, run "skep context rm --force ${unreachable.context}".`;
  throw new Error(
    `${unreachable.why}\nThe swarm of ${unreachable.context ?? unreachable.host} may live on other hosts, so no new one is founded. Name one of its managers too.${removeContextHint} ${otherSwarmHint}`,
  );
}

/** Stores a context for the manager, makes it the current one, and resolves with its name. */
export async function createContext(
  session: Session,
  { remote, info }: ExaminedHost,
  requestedName: string | undefined,
  isNewSwarm: boolean,
): Promise<string> {
  const path = contextsPath(process.env);
  // Name the socket explicitly, because the remote user may have a current context too, possibly this very one.
  const host = hostText({ ...remote.address, path: remote.socket });
  const swarm = { id: (await callWithTimeout(remote.client.swarm.inspect)).ID, isNewSwarm };
  const contexts = withSwarmContext(readContexts(path), host, requestedName, info.hostname, swarm);
  await writeContexts(path, contexts);
  session.print(`The current context is now ${contexts.current}, which leads to ${remote.name}.`);
  return contexts.current;
}

/** Uses the context once so that it caches the manager list, in case its host is gone by the next command. */
export async function refreshContext(name: string | undefined): Promise<void> {
  const client = name === undefined ? undefined : clientOfContext(name);
  if (client !== undefined) await callWithTimeout(client.nodes.list).catch(() => {});
}

/**
 * Adds a context and makes it current. Without `requestedName`, reuses an existing context for this host and swarm, or
 * else names a new one after the manager's hostname.
 */
export function withSwarmContext(
  { known }: Contexts,
  host: string,
  requestedName: string | undefined,
  hostname: string,
  { id, isNewSwarm }: { readonly id: string; readonly isNewSwarm: boolean },
): Contexts {
  // A context without a cluster ID is assumed to belong to this swarm.
  const [existingName] =
    Object.entries(known).find(
      ([, existing]) =>
        existing.host === host && !isNewSwarm && (existing.cluster?.id ?? id) === id,
    ) ?? [];
  // The name must stay valid with a numeric suffix.
  const stem = isContextName(`${hostname}-99`) && isContextName(hostname) ? hostname : "swarm";
  let unusedName = stem;
  for (let number = 2; Object.hasOwn(known, unusedName); number += 1)
    unusedName = `${stem}-${number}`;
  const name = requestedName ?? existingName ?? unusedName;
  const context = {
    host,
    description: known[name]?.description ?? "",
    cluster: { id, managers: [] },
  };
  return { current: name, known: { ...known, [name]: context } };
}

function clientOfContext(name: string): ApiClient | undefined {
  const { known } = readContexts(contextsPath(process.env));
  const context = Object.hasOwn(known, name) ? known[name] : undefined;
  return context && ApiClient.of({ ...context, context: name });
}
