import { lookup, Resolver } from "node:dns/promises";
import { untilAborted } from "../../../../../base/async/deadline.ts";
import type { Clock } from "../../../../../base/clock.ts";
import { errnoCode, errorMessage } from "../../../../../base/errors.ts";
import { sendRequest } from "../../../../../base/http/send-request.ts";
import { formatHostPort } from "../../../../../base/ip.ts";
import { byText } from "../../../../../base/lists.ts";
import type { Random } from "../../../../../base/random.ts";
import { hostResolvers } from "../dns/host-resolvers.ts";
import {
  type AcmeOrderBlocker,
  evaluateNameAddresses,
  evaluateNameProbes,
  type NameProbeResult,
} from "./evaluate-name.ts";

export interface NameCheck {
  readonly host: string;
  readonly thumbprint: string;
  /** The URL of the authority's directory. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

export interface NameCheckDeps {
  readonly clock: Clock;
  readonly random: Random;
}

const timeoutMs = 5_000;
/** The maximum number of addresses probed per name. */
const addressesMax = 64;

/** Preflight for HTTP-01: probes each address of the name as the CA will. Returns undefined if the order can start. */
export async function checkName(
  check: NameCheck,
  deps: NameCheckDeps,
): Promise<AcmeOrderBlocker | undefined> {
  const isPublicCa = new URL(check.directory).hostname.endsWith(".letsencrypt.org");
  let addresses: string[];
  try {
    addresses = await untilAborted(resolveAddresses(check.host, isPublicCa), check.signal);
  } catch (error) {
    check.signal.throwIfAborted();
    const reason = errnoCode(error) ?? errorMessage(error);
    const text = `the leader cannot look up the name (${reason}): check its name servers, and those of the domain`;
    return { text, isUnconfirmed: false };
  }
  const blocker = evaluateNameAddresses(addresses, isPublicCa);
  if (blocker !== undefined) return blocker;
  const probes = addresses.map((address) =>
    probeChallengeAddress({ address, port: 80 }, check, deps),
  );
  return evaluateNameProbes(await Promise.all(probes));
}

/** Requests a random challenge token from one address. Like a CA, follows a load balancer's redirect to HTTPS. */
export async function probeChallengeAddress(
  { address, port }: { readonly address: string; readonly port: number },
  { host, thumbprint, signal }: Omit<NameCheck, "directory">,
  { clock, random }: NameCheckDeps,
): Promise<NameProbeResult> {
  const token = Buffer.from(random.bytes(32)).toString("base64url");
  const path = `/.well-known/acme-challenge/${token}`;
  const call = {
    headers: { host },
    servername: host,
    rejectUnauthorized: false,
    timeoutMs,
    signal,
  };
  const get = (origin: string) => sendRequest(clock, new URL(`${origin}${path}`), call);
  try {
    let response = await get(`http://${formatHostPort(address, port)}`);
    const httpsUrls = [`https://${host}${path}`, `https://${host}:443${path}`];
    if (httpsUrls.includes(response.headers.location ?? "")) {
      response = await get(`https://${formatHostPort(address, 443)}`);
    }
    return response.status === 200 && response.text.trim() === `${token}.${thumbprint}`
      ? { address, outcome: "cluster" }
      : { address, outcome: "other", detail: `HTTP status ${response.status}` };
  } catch (error) {
    signal.throwIfAborted();
    const code = errnoCode(error) ?? "";
    // Node's HTTP parser errors start with "HPE_", and system errors such as ECONNREFUSED with "E".
    if (code.startsWith("HPE_")) return { address, outcome: "other", detail: "not HTTP" };
    return { address, outcome: "silent", detail: code.startsWith("E") ? code : "timeout" };
  }
}

// Queries the name servers directly, because /etc/hosts often maps a host's own name to a loopback address. Falls back
// to the system resolver only for a private CA, which may use such a file too.
async function resolveAddresses(host: string, isPublicCa: boolean): Promise<string[]> {
  const resolver = new Resolver({ timeout: timeoutMs / 2, tries: 2 });
  resolver.setServers(await hostResolvers());
  const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const found = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
  if (found.length === 0 && !isPublicCa) {
    const listed = await lookup(host, { all: true }).catch(() => []);
    found.push(...listed.map(({ address }) => address));
  }
  const failure = answers
    .filter((answer) => answer.status === "rejected")
    .find(({ reason }) => !["ENOTFOUND", "ENODATA"].includes(errnoCode(reason) ?? ""));
  if (found.length === 0 && failure !== undefined) throw failure.reason;
  // Sort, so that the same fault always produces the same message.
  return found.sort(byText).slice(0, addressesMax);
}
