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
import { ask, type ExaminedHost, readDaemon } from "./examine-hosts.ts";
import { formerNode } from "./former-place.ts";
import { hostText, isContextName } from "./host-flags.ts";

/** Where the context of `node add` leads. With neither part, a swarm may be founded. */
export interface KnownSwarm {
  readonly client?: ApiClient;
  /** The context stands for a swarm, of which no manager has answered. */
  readonly lost?: Endpoint & { readonly why: string };
}

const other = "For another swarm, give a new --name.";

/** Asks the context `name`, or else the command's own daemon. */
export async function knownSwarm(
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
  const isEmpty = daemon?.state === "inactive";
  if (endpoint.context !== undefined || endpoint.host.includes(",")) {
    // A context of an earlier version has no id, but `node add` has always named the socket.
    const hadSwarm =
      endpoint.cluster !== undefined || (address.kind === "ssh" && address.path !== undefined);
    return isEmpty && !hadSwarm ? {} : { lost: { ...endpoint, why } };
  }
  // Without a context, the command gets the daemon of this machine, which may be missing or be Docker's.
  const isOwn = [defaultHost(), process.env["DOCKER_HOST"]].includes(client.host);
  const isFirst = address.kind === "ssh" && address.host === firstHost;
  if (isEmpty || (!daemon && (isOwn || isFirst))) return {};
  throw new Error(`${why}\nUse the context of a manager. ${other}`);
}

/** The host whose swarm the others join: that of the `lost` context, or one that knows the first host. */
export async function managerAmong(
  hosts: readonly ExaminedHost[],
  { lost }: KnownSwarm,
): Promise<ExaminedHost | undefined> {
  const [first] = hosts;
  for (const host of hosts.filter(({ daemon }) => daemon?.isManager)) {
    const { swarm, nodes } = host.remote.client;
    if (lost?.cluster !== undefined) {
      if ((await ask(swarm.inspect)).ID === lost.cluster.id) return host;
    } else if (first !== undefined) {
      const known = await ask(nodes.list);
      if (known.some(({ ID }) => ID === first.daemon?.nodeId) || formerNode(first, known, true))
        return host;
    }
  }
  if (lost === undefined) return undefined;
  const forget =
    lost.context === undefined
      ? ""
      : ` If it is gone for good, or never was, run "skep context rm --force ${lost.context}".`;
  throw new Error(
    `${lost.why}\nThe swarm of ${lost.context ?? lost.host} may live on other hosts, so no new one is founded. Name one of its managers too.${forget} ${other}`,
  );
}

/** Stores a context for the manager, makes it the current one, and resolves with its name. */
export async function makeContext(
  session: Session,
  { remote, facts }: ExaminedHost,
  wanted: string | undefined,
  isFounded: boolean,
): Promise<string> {
  const path = contextsPath(process.env);
  // The socket is named because the login there may have a context too, even this one.
  const host = hostText({ ...remote.address, path: remote.socket });
  const swarm = { id: (await ask(remote.client.swarm.inspect)).ID, isFounded };
  const contexts = withSwarmContext(readContexts(path), host, wanted, facts.hostname, swarm);
  await writeContexts(path, contexts);
  session.print(`The current context is now ${contexts.current}, which leads to ${remote.name}.`);
  return contexts.current;
}

/** A context learns the managers when it is used, and its host may be gone by the next command. */
export async function refreshContext(name: string | undefined): Promise<void> {
  const client = name === undefined ? undefined : clientOfContext(name);
  if (client !== undefined) await ask(client.nodes.list).catch(() => {});
}

/** Pure: without a `wanted` name, a context for `host` and this swarm is reused, and a new one is named after the manager. */
export function withSwarmContext(
  { known }: Contexts,
  host: string,
  wanted: string | undefined,
  hostname: string,
  { id, isFounded }: { readonly id: string; readonly isFounded: boolean },
): Contexts {
  const [same] =
    Object.entries(known).find(
      ([, one]) => one.host === host && !isFounded && (one.cluster?.id ?? id) === id,
    ) ?? [];
  const stem = isContextName(`${hostname}-99`) && isContextName(hostname) ? hostname : "swarm";
  let free = stem;
  for (let number = 2; Object.hasOwn(known, free); number += 1) free = `${stem}-${number}`;
  const name = wanted ?? same ?? free;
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
