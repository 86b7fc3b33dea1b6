import { lookup, Resolver } from "node:dns/promises";
import { untilAborted } from "../../../../base/async/deadline.ts";
import type { Clock } from "../../../../base/clock.ts";
import { errnoCode, errorMessage } from "../../../../base/errors.ts";
import { sendRequest } from "../../../../base/http/send-request.ts";
import { formatHostPort } from "../../../../base/ip.ts";
import { byText } from "../../../../base/lists.ts";
import type { Random } from "../../../../base/random.ts";
import { hostResolvers } from "../dns/host-resolvers.ts";
import { type Finding, judgeAddresses, judgeFindings, type Obstacle } from "./judge-name.ts";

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
/** Further addresses of a name are not asked. */
const addressesMax = 64;

/** Asks each address of the name what the authority will ask. Undefined if the order may begin. */
export async function checkName(
  check: NameCheck,
  deps: NameCheckDeps,
): Promise<Obstacle | undefined> {
  const isPublic = new URL(check.directory).hostname.endsWith(".letsencrypt.org");
  let addresses: string[];
  try {
    addresses = await untilAborted(addressesOf(check.host, isPublic), check.signal);
  } catch (error) {
    check.signal.throwIfAborted();
    const reason = errnoCode(error) ?? errorMessage(error);
    const text = `the leader cannot look up the name (${reason}): check its name servers, and those of the domain`;
    return { text, isDoubt: false };
  }
  const obstacle = judgeAddresses(addresses, isPublic);
  if (obstacle !== undefined) return obstacle;
  const asked = addresses.map((address) => askAddress({ address, port: 80 }, check, deps));
  return judgeFindings(await Promise.all(asked));
}

/** Asks one address for a token of our own. Like an authority, it follows a balancer's redirect to HTTPS. */
export async function askAddress(
  { address, port }: { readonly address: string; readonly port: number },
  { host, thumbprint, signal }: Omit<NameCheck, "directory">,
  { clock, random }: NameCheckDeps,
): Promise<Finding> {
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
    let answer = await get(`http://${formatHostPort(address, port)}`);
    const secure = [`https://${host}${path}`, `https://${host}:443${path}`];
    if (secure.includes(answer.headers.location ?? "")) {
      answer = await get(`https://${formatHostPort(address, 443)}`);
    }
    return answer.status === 200 && answer.text.trim() === `${token}.${thumbprint}`
      ? { address, outcome: "cluster" }
      : { address, outcome: "other", detail: `HTTP status ${answer.status}` };
  } catch (error) {
    signal.throwIfAborted();
    const code = errnoCode(error) ?? "";
    if (code.startsWith("HPE_")) return { address, outcome: "other", detail: "not HTTP" };
    return { address, outcome: "silent", detail: code.startsWith("E") ? code : "timeout" };
  }
}

// The name servers are asked directly, because /etc/hosts often gives a host's own name a loopback address. Only a
// private authority may know a name from such a file as well.
async function addressesOf(host: string, isPublic: boolean): Promise<string[]> {
  const resolver = new Resolver({ timeout: timeoutMs / 2, tries: 2 });
  resolver.setServers(await hostResolvers());
  const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const found = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
  if (found.length === 0 && !isPublic) {
    const listed = await lookup(host, { all: true }).catch(() => []);
    found.push(...listed.map(({ address }) => address));
  }
  const failure = answers
    .filter((answer) => answer.status === "rejected")
    .find(({ reason }) => !["ENOTFOUND", "ENODATA"].includes(errnoCode(reason) ?? ""));
  if (found.length === 0 && failure !== undefined) throw failure.reason;
  // In a fixed order, so that the same fault gives the same text.
  return found.sort(byText).slice(0, addressesMax);
}
