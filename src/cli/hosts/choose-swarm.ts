import { errorMessage } from "../../base/errors.ts";
import { ApiClient } from "../../client/connection/client.ts";
import {
  type Contexts,
  contextsPath,
  defaultHost,
  readContexts,
  writeContexts,
} from "../../client/connection/contexts.ts";
import { parseAddress } from "../../client/connection/endpoint.ts";
import type { Session } from "../session.ts";
import { type ExaminedHost, readDaemon } from "./examine-hosts.ts";
import { hostText, isContextName } from "./host-flags.ts";

/** A client of the swarm that the context `name` or else the command's own daemon belongs to, if there is one. */
export async function knownSwarm(
  session: Session,
  name: string | undefined,
  firstHost: string | undefined,
): Promise<ApiClient | undefined> {
  let { client } = session;
  if (name !== undefined) {
    const { known } = readContexts(contextsPath(process.env));
    const context = Object.hasOwn(known, name) ? known[name] : undefined;
    if (context === undefined) return undefined;
    client = new ApiClient(context.host, context.tls);
  }
  // Without a context, the command gets the daemon of this machine, which may be missing or be Docker's.
  const isChosen =
    name !== undefined || ![defaultHost(), process.env["DOCKER_HOST"]].includes(client.host);
  const other = "For another swarm, give a new --name.";
  const daemon = await readDaemon(client).catch((cause: unknown) => {
    // The context may be left from before the hosts were installed anew.
    const address = parseAddress(client.host);
    const isFirst = address.kind === "ssh" && address.host === firstHost;
    if (isChosen && !isFirst) throw new Error(`${errorMessage(cause)}\n${other}`, { cause });
  });
  if (daemon?.isManager) return client;
  if (!daemon || daemon.state === "inactive") return undefined;
  throw new Error(`${client.host} is not a working manager.\nUse the context of one. ${other}`);
}

/** Stores a context for the manager, and makes it the current one. */
export async function makeContext(
  session: Session,
  { remote, facts }: ExaminedHost,
  wanted: string | undefined,
): Promise<void> {
  const path = contextsPath(process.env);
  // The socket is named because the login there may have a context too, even this one.
  const host = hostText({ ...remote.address, path: remote.socket });
  const contexts = withSwarmContext(readContexts(path), host, wanted, facts.hostname);
  await writeContexts(path, contexts);
  session.print(`The current context is now ${contexts.current}, which leads to ${remote.name}.`);
}

/** Pure: without a `wanted` name, a context for `host` is reused, and a new one is named after the manager. */
export function withSwarmContext(
  contexts: Contexts,
  host: string,
  wanted: string | undefined,
  hostname: string,
): Contexts {
  const { known } = contexts;
  const same = Object.keys(known).find((name) => known[name]?.host === host);
  const stem = isContextName(`${hostname}-99`) && isContextName(hostname) ? hostname : "swarm";
  let free = stem;
  for (let number = 2; Object.hasOwn(known, free); number += 1) free = `${stem}-${number}`;
  const name = wanted ?? same ?? free;
  return { current: name, known: { ...known, [name]: { host, description: "" } } };
}
