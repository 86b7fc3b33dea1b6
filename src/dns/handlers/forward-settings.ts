import { type Random, randomInteger } from "../../base/random.ts";

/** The `nameserver` and `options` lines of a resolv.conf. A server is "address" or "address:port". */
export interface Upstreams {
  readonly servers: readonly string[];
  readonly options: readonly string[];
}

export interface UpstreamServer {
  readonly address: string;
  /** How long it takes precedence over the later servers. */
  readonly timeoutMs: number;
}

/** How one query is forwarded. */
export interface ForwardSettings {
  /** In the order in which they are asked. */
  readonly servers: readonly UpstreamServer[];
  /** A server that has not responded for this time gets the query again, and the next server is asked too. */
  readonly resendMs: number;
  /** How long to listen for any response. */
  readonly deadlineMs: number;
  readonly isTcpOnly: boolean;
}

/** As in glibc, further servers are ignored. */
const serversMax = 3;
/** The defaults and limits of resolv.conf(5). `timeout` is in seconds. */
const numericOptions = { timeout: { default: 5, max: 30 }, attempts: { default: 2, max: 5 } };
/** The client usually has the same timeout, so the wait ends a little earlier for the response to reach it in time. */
const marginMsPerSecond = 40;
const sendsPerTimeout = 5;

/** Interprets a resolv.conf as glibc does. If an option is repeated, the last one applies. */
export function forwardSettings({ servers, options }: Upstreams, random: Random): ForwardSettings {
  const listed = servers.slice(0, serversMax);
  const first = options.includes("rotate") ? randomInteger(random, 0, listed.length - 1) : 0;
  const seconds = numericOption(options, "timeout");
  const resendMs = Math.min(1_000, (1_000 * seconds) / sendsPerTimeout);
  const marginMs = Math.min(seconds, numericOptions.timeout.default) * marginMsPerSecond;
  const timed = listed.map((address, index) => {
    // By default, two servers get 5 s each, and three get 5 s, 3 s and 5 s. glibc gives the third 6 s, which outlasts
    // the client's timeout when `rotate` puts that server first.
    const share = index === 0 ? seconds : Math.floor((seconds * 2 ** index) / listed.length);
    return { address, timeoutMs: 1_000 * Math.min(Math.max(1, share), seconds) - marginMs };
  });
  const ordered = [...timed.slice(first), ...timed.slice(0, first)];
  return {
    servers: ordered,
    resendMs,
    deadlineMs: Math.max(
      1_000 * seconds * numericOption(options, "attempts") - marginMs,
      ...ordered.map(({ timeoutMs }, index) => index * resendMs + timeoutMs),
    ),
    isTcpOnly: options.includes("use-vc"),
  };
}

/** Whether an option of resolv.conf makes a client wait longer than by default. */
export function extendsWait(option: string): boolean {
  return (["timeout", "attempts"] as const).some(
    (name) => numericOption([option], name) > numericOptions[name].default,
  );
}

function numericOption(options: readonly string[], name: keyof typeof numericOptions): number {
  const text = options.findLast((option) => option.startsWith(`${name}:`));
  if (text === undefined) return numericOptions[name].default;
  const value = Number.parseInt(text.slice(name.length + 1), 10) || 1;
  return Math.min(Math.max(value, 1), numericOptions[name].max);
}
