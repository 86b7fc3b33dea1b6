import { parseCidr } from "../../base/cidr.ts";
import { canonicalIp } from "../../base/ip.ts";
import { withContext } from "../../client/connection/contexts.ts";
import { parseAddress, type SshAddress } from "../../client/connection/endpoint.ts";
import { invalid, parseCount, parseDuration } from "../../project/values/values.ts";

export interface InstallFlags {
  readonly package?: readonly string[];
  readonly aptTimeout: string;
}

export interface AddFlags extends InstallFlags {
  readonly name?: string;
  readonly managers?: string;
  readonly advertiseAddr?: readonly string[];
  readonly encrypted?: boolean;
  readonly replace?: boolean;
}

interface LifecycleFlags {
  readonly timeout: string;
  readonly sshUser?: string;
  readonly yes?: boolean;
}

export interface RetireFlags extends LifecycleFlags {
  readonly force?: boolean;
}

export interface RebootFlags extends LifecycleFlags {
  readonly all?: boolean;
  readonly ifNeeded?: boolean;
  readonly moveVolumes?: boolean;
}

export interface UpgradeFlags extends InstallFlags {
  readonly reinstall?: boolean;
}

/** A value of `--advertise-addr`. */
export interface AddressChoice {
  /** The host part of an ssh:// address, or undefined for all hosts. */
  readonly host: string | undefined;
  readonly kind: "interface" | "subnet" | "ip";
  readonly value: string;
}

const hostsMax = 200;

/** Parses the hosts of a command line. Throws INVALID_ARGUMENT. */
export function parseHosts(texts: readonly string[]): SshAddress[] {
  if (texts.length > hostsMax)
    throw invalid("<host>", `${texts.length} hosts`, `at most ${hostsMax} in one command`);
  return texts.map((text, index) => {
    const address = orUndefined(() => parseAddress(text));
    if (address?.kind !== "ssh") throw invalid("<host>", text, "ssh://[user@]host[:port]");
    if (texts.indexOf(text) < index) throw invalid("<host>", text, "named only once");
    return address;
  });
}

/** The inverse of `parseHosts`. */
export function hostText({ user, host, port, path = "" }: SshAddress): string {
  const name = host.includes(":") ? `[${host}]` : host;
  const userPrefix = user === undefined ? "" : `${user}@`;
  const portSuffix = port === undefined ? "" : `:${port}`;
  return `ssh://${userPrefix}${name}${portSuffix}${path}`;
}

/** Parses an `--advertise-addr` value, "[host=]interface|subnet|ip". Throws INVALID_ARGUMENT. */
export function parseAddressChoice(text: string, hosts: readonly SshAddress[]): AddressChoice {
  const [, host, value = ""] = /^(?:([^=]*)=)?(.*)$/s.exec(text) ?? [];
  if (host !== undefined && !hosts.some((address) => address.host === host))
    throw invalid("--advertise-addr", text, "for one of the hosts, named as after ssh://user@");
  const ip = canonicalIp(value);
  if (ip !== undefined) return { host, kind: "ip", value: ip };
  if (orUndefined(() => parseCidr(value))) return { host, kind: "subnet", value };
  // Linux interface names have at most 15 characters.
  if (/^[a-z][\w.-]{0,14}$/i.test(value)) return { host, kind: "interface", value };
  throw invalid("--advertise-addr", text, "an interface, a subnet or an IP address");
}

/** Parses `--managers`. Throws INVALID_ARGUMENT. */
export function parseManagers(text: string | undefined): number | undefined {
  const count = text === undefined ? undefined : parseCount("--managers", text);
  if (count === 0) throw invalid("--managers", "0", "1 or more");
  return count;
}

/** Parses `--apt-timeout`. Throws INVALID_ARGUMENT. */
export function aptTimeoutMs({ aptTimeout }: InstallFlags): number {
  return parseDuration("--apt-timeout", aptTimeout) / 1e6;
}

/** Parses `--timeout` and `--ssh-user`. Throws INVALID_ARGUMENT. */
export function parseLifecycleFlags({ timeout, sshUser: user }: LifecycleFlags): {
  timeoutMs: number;
  user: string | undefined;
} {
  if (user !== undefined && !/^\w[\w.@-]{0,255}$/.test(user))
    throw invalid("--ssh-user", user, "the name of a user");
  const timeoutMs = parseDuration("--timeout", timeout) / 1e6;
  if (timeoutMs <= 0) throw invalid("--timeout", timeout, "longer than 0s");
  return { timeoutMs, user };
}

/** Whether a context may have this name. */
export function isContextName(name: string): boolean {
  // `withContext` validates the name, so try it on a dummy context.
  const context = { host: "ssh://host", description: "" };
  return orUndefined(() => withContext({ current: "", known: {} }, name, context)) !== undefined;
}

function orUndefined<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
