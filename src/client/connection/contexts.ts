import { existsSync, readFileSync } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeFolderDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { defaultSocket } from "../../base/default-socket.ts";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import { parseJsonRecord } from "../../base/json-record.ts";
import {
  chooseTls,
  type Endpoint,
  type KnownCluster,
  splitHosts,
  type TlsFlags,
} from "./endpoint.ts";

/** A named connection to a daemon, and to the other managers of its cluster. */
export interface Context extends Pick<Endpoint, "host" | "tls" | "cluster"> {
  readonly description: string;
}

/** The user's contexts, and which of them is the current one. */
export interface Contexts {
  /** Name of the current context. */
  readonly current: string;
  readonly known: Readonly<Record<string, Context>>;
}

/** The built-in context for the daemon of this machine. */
export const defaultContext = "default";

const namePattern = /^[a-zA-Z0-9][a-zA-Z0-9_.+-]{0,62}$/;

/** The file with the contexts, in `$SKEP_CONFIG` or `~/.skep`. */
export function contextsPath(env: Readonly<Record<string, string | undefined>>): string {
  return join(env["SKEP_CONFIG"] ?? join(env["HOME"] ?? "/", ".skep"), "contexts.json");
}

/** Reads the contexts file; a missing file has no contexts. Throws FAILED_PRECONDITION when it cannot be read. */
export function readContexts(path: string): Contexts {
  try {
    // "it" stands for the file in error messages.
    const { current, known } = parseJsonRecord<Contexts>(readFileSync(path, "utf8"), "it", {
      isValid: (read) => typeof read.current === "string" && typeof read.known === "object",
    });
    return { current, known };
  } catch (error) {
    if (errnoCode(error) === "ENOENT") return { current: defaultContext, known: {} };
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `${path} cannot be read (${errorMessage(error)}); repair or remove it`,
    );
  }
}

export async function writeContexts(path: string, contexts: Contexts): Promise<void> {
  await makeFolderDurably(dirname(path), 0o700);
  await writeFileAtomic(path, `${JSON.stringify(contexts, null, 2)}\n`, 0o600);
}

/**
 * Saves the discovered cluster ID and managers in the context, unless it has been replaced meanwhile. Never rejects.
 */
export async function rememberCluster(
  path: string,
  { context: name, host, cluster: before }: Endpoint,
  cluster: KnownCluster | undefined,
): Promise<void> {
  if (name === undefined) return;
  try {
    const [file, { uid }] = await Promise.all([realpath(path), stat(path)]);
    // Skip if another user owns the file: under sudo, rewriting it would hand it to root.
    if (uid !== (process.getuid?.() ?? uid)) return;
    const contexts = readContexts(file);
    const stored = contextOf(contexts, name);
    if (stored?.host !== host) return;
    const storedId = stored.cluster?.id;
    const isOtherCluster =
      storedId !== undefined && storedId !== before?.id && storedId !== cluster?.id;
    if (isOtherCluster) return;
    const known = { ...contexts.known, [name]: { ...stored, cluster } };
    await writeContexts(file, { ...contexts, known });
  } catch {
    // Best effort: with a read-only home, each command rediscovers the managers.
  }
}

/** Adds a context. Throws INVALID_ARGUMENT for a wrong name or address, ALREADY_EXISTS for a name in use. */
export function withContext(contexts: Contexts, name: string, context: Context): Contexts {
  if (!namePattern.test(name) || name === defaultContext) {
    throw new ClusterError(
      "INVALID_ARGUMENT",
      `context name "${name}" is not allowed: use up to 63 characters from letters, digits and _.+-, and not "${defaultContext}"`,
    );
  }
  if (Object.hasOwn(contexts.known, name)) {
    throw new ClusterError(
      "ALREADY_EXISTS",
      `context "${name}" already exists; remove it first with "skep context rm ${name}"`,
    );
  }
  splitHosts(context.host); // throws if it is malformed
  return { ...contexts, known: { ...contexts.known, [name]: context } };
}

/** Removes a context. Throws NOT_FOUND; FAILED_PRECONDITION for the current one, unless `force` is set. */
export function withoutContext(contexts: Contexts, name: string, force: boolean): Contexts {
  contextOf(contexts, name); // throws if there is no such context
  if (name === defaultContext) {
    throw new ClusterError("INVALID_ARGUMENT", `context "${defaultContext}" cannot be removed`);
  }
  const isCurrent = contexts.current === name;
  if (isCurrent && !force) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `context "${name}" is the current context; choose another one first ("skep context use default"), or remove it with --force`,
    );
  }
  const known = { ...contexts.known };
  delete known[name];
  return { current: isCurrent ? defaultContext : contexts.current, known };
}

/** Changes the current context. Throws NOT_FOUND. */
export function withCurrentContext(contexts: Contexts, name: string): Contexts {
  contextOf(contexts, name); // throws if there is no such context
  return { ...contexts, current: name };
}

/** Finds a context by name; undefined for the built-in one. Throws NOT_FOUND. */
export function contextOf(contexts: Contexts, name: string): Context | undefined {
  if (name === defaultContext) return undefined;
  const context = Object.hasOwn(contexts.known, name) ? contexts.known[name] : undefined;
  if (context !== undefined) return context;
  const names = [defaultContext, ...Object.keys(contexts.known)].join(", ");
  throw new ClusterError(
    "NOT_FOUND",
    `context "${name}" does not exist; the contexts are ${names}`,
  );
}

/**
 * Chooses the daemon for a command. Precedence: --host, --context, $SKEP_HOST, $SKEP_CONTEXT, the current context,
 * $DOCKER_HOST, the local daemon. With a context, TLS flags apply but TLS environment variables do not.
 */
export function chooseEndpoint(
  flags: TlsFlags & { readonly host?: string; readonly context?: string },
  env: Readonly<Record<string, string | undefined>>,
  contexts: () => Contexts,
): Endpoint {
  if (flags.host !== undefined && flags.context !== undefined) {
    throw new ClusterError("INVALID_ARGUMENT", "--host and --context cannot be used together");
  }
  const tls = chooseTls(flags, env);
  const id = env["SKEP_CLUSTER"]?.trim();
  const pinned = id ? { cluster: { id, managers: [] } } : {};
  if (flags.host !== undefined) return { host: flags.host, tls, ...pinned };
  if (flags.context === undefined && env["SKEP_HOST"])
    return { host: env["SKEP_HOST"], tls, ...pinned };
  const stored = contexts();
  const name = flags.context ?? (env["SKEP_CONTEXT"] || stored.current);
  const chosen = contextOf(stored, name);
  if (chosen !== undefined) {
    const contextTls = chosen.tls;
    const notice = env["SKEP_QUIET_CONTEXT"]
      ? undefined
      : overrideNotice(name, chosen.host, env["DOCKER_HOST"]);
    const endpoint = { host: chosen.host, context: name, cluster: chosen.cluster, notice };
    if (contextTls === undefined)
      return { ...endpoint, tls: chooseTls(flags, { ...env, DOCKER_TLS_VERIFY: "" }) };
    const {
      tlscacert: ca = contextTls.ca,
      tlscert: cert = contextTls.cert,
      tlskey: key = contextTls.key,
    } = flags;
    return { ...endpoint, tls: { ca, cert, key, verify: flags.tlsverify ?? contextTls.verify } };
  }
  // Naming the default context explicitly overrides $DOCKER_HOST.
  const isNamed = flags.context !== undefined || Boolean(env["SKEP_CONTEXT"]);
  return { host: (isNamed ? undefined : env["DOCKER_HOST"]) || defaultHost(), tls, ...pinned };
}

function overrideNotice(name: string, host: string, dockerHost = ""): string | undefined {
  if (dockerHost === "" || dockerHost === host) return undefined;
  return `context ${name} is used, and DOCKER_HOST (${dockerHost}) is not; -H or SKEP_HOST overrides the context, and SKEP_QUIET_CONTEXT=1 hides this note`;
}

/** The address of this machine's daemon. */
export function defaultHost(): string {
  return `unix://${defaultSocket(existsSync)}`;
}
