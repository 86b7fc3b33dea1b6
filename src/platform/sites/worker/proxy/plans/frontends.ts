import type { ProxyAssignment } from "../../../../../gen/skep/ProxyAssignment.ts";
import { accessLogFormat, accessLogLine, accessLogRules, accessLogSection } from "./access-log.ts";
import { atMostOnceLines, takesHop } from "./at-most-once.ts";
import { rateSections } from "./client-limits.ts";
import {
  forwardingRules,
  hasOtherScheme,
  otherScheme,
  portOf,
  type Scheme,
  trustLines,
} from "./forwarding.ts";
import {
  healthSection,
  peerFailoverBackendRules,
  peerFailoverLines,
  peerSections,
} from "./peer-failover.ts";
import {
  fastPathRules,
  requestFields,
  requestLogLines,
  requestLogRules,
  requestLogSections,
} from "./request-log.ts";
import { openRoute } from "./runtime-config.ts";
import { sampleRequestLines, sampleResponseLines } from "./samples.ts";
import { smallBodyRule } from "./small-bodies.ts";
import { clientRules, isListed } from "./subnets.ts";

const challengePath = "/.well-known/acme-challenge/";
const plainHost = "req.fhdr(host),field(1,:),rtrim(.),lower";
/** Applications build links from the Host header, and could parse "shop.test:1,other.test" as other.test. */
const isOneHost = "{ req.fhdr(host) -m reg '^[A-Za-z0-9_.-]+(:[0-9]*)?$' }";

/** A listening socket that HAProxy inherits from the daemon. */
export interface ListeningSocket {
  readonly fd: number;
  readonly port: number;
}

/** Settings that require a reload to change. */
export interface FrontendSettings extends Omit<ProxyAssignment, "id"> {
  readonly sockets: readonly ListeningSocket[];
  /** Whether any host needs access checks on the normalized path (`guardRules`). */
  readonly hasGuards: boolean;
  readonly hasAccessLogs: boolean;
  readonly hasRates?: boolean;
  readonly optionLines?: readonly string[];
}

/** The sections of the configuration that receive requests. */
export function frontendLines(settings: FrontendSettings): string[] {
  return [
    ...(settings.hasAccessLogs ? accessLogSection : []),
    ...(settings.hasRates ? rateSections : []),
    ...requestLogSections,
    ...frontend("http", settings),
    ...frontend("https", settings),
    ...peerSections,
    ...healthSection,
    "backend no_route",
    '  http-request return status 404 content-type text/plain string "No route has this host and path.\\n"',
  ];
}

function frontend(scheme: Scheme, settings: FrontendSettings): string[] {
  const { sockets, proxyProtocolFrom, acmeThumbprint, hasGuards, hasAccessLogs } = settings;
  // SOCKET_KIND is "fd", except during config validation, which inherits no sockets.
  const binds = (options: string) =>
    sockets
      .filter((socket) => socket.port === portOf[scheme])
      .map(({ fd }) => `  bind "$\{SOCKET_KIND}@${fd}"${options}`);
  const hasTrust = settings.trustedProxies.length > 0;
  const fastPathLookup = (clientScheme: Scheme) =>
    `set-var(txn.backend) req.fhdr(host),map_str(${clientScheme}.map)`;
  const rules = [
    ...challengeRules(acmeThumbprint),
    ...forwardingRules(scheme, hasTrust),
    // Fast path: a host with a single unrestricted route skips the remaining rules, each of which costs time.
    ...(hasTrust
      ? [
          `${fastPathLookup(scheme)} unless ${hasOtherScheme}`,
          `${fastPathLookup(otherScheme(scheme))} if ${hasOtherScheme}`,
        ]
      : [fastPathLookup(scheme)]),
    ...fastPathRules,
    ...routeRules(),
    ...requestLogRules,
    ...(hasAccessLogs ? accessLogRules : []),
    ...redirectRules(scheme, settings),
    ...(hasGuards ? guardRules : []),
    "set-var(txn.backend) var(txn.route),field(1,:)",
  ];
  return [
    `frontend ${scheme}`,
    ...(scheme === "https" ? tlsBindLines(binds) : binds("")),
    `  bind abns@skep-${scheme} accept-proxy`,
    ...(proxyProtocolFrom.length === 0
      ? []
      : [`  tcp-request connection expect-proxy layer4 if { src ${proxyProtocolFrom.join(" ")} }`]),
    ...logLines(hasAccessLogs).map((line) => `  ${line}`),
    `  http-request ${smallBodyRule}`,
    // After a reload, the old worker skips all rules and forwards to the current worker (`hop_*`), which applies them.
    "  http-request allow if { stopping }",
    ...[
      ...atMostOnceLines,
      ...peerFailoverLines(scheme, routeRules),
      ...sampleRequestLines,
      ...trustLines(settings.trustedProxies),
    ].map((line) => `  ${line}`),
    ...rules.map((rule) => `  http-request ${rule}`),
    ...[...(settings.optionLines ?? []), ...sampleResponseLines].map((line) => `  ${line}`),
    `  use_backend hop_${scheme} if { stopping } || ${takesHop}`,
    ...peerFailoverBackendRules(scheme).map((line) => `  ${line}`),
    "  use_backend %[var(txn.backend)]",
    "  default_backend no_route",
    `backend hop_${scheme}`,
    "  retries 1",
    "  http-reuse never",
    "  option http-server-close",
    `  server current abns@skep-${scheme} send-proxy-v2`,
  ];
}

/** Before 3.0, HAProxy's HTTP/2 makes a truncated response look complete (decision 0103). */
function tlsBindLines(binds: (options: string) => string[]): string[] {
  const offering = (protocols: string) => binds(` ssl crt-list certificates alpn ${protocols}`);
  return [
    "  .if version_atleast(3.0)",
    ...offering("h2,http/1.1"),
    "  .else",
    ...offering("http/1.1"),
    "  .endif",
  ];
}

/**
 * The rules that find the route of the requests for which `condition` holds. They set `txn.route` to
 * "BACKEND:serve|redirect:GUARD:…", where GUARD names the route's allow list, or is "-" if the host has no access
 * checks.
 */
function routeRules(condition = ""): string[] {
  const ifClause = condition && ` if ${condition}`;
  const ifAlso = (extraCondition: string) => `${ifClause || " if"} ${extraCondition}`;
  return [
    `set-var(txn.path) path${ifClause}`,
    `set-var(txn.host) ${plainHost}${ifAlso(isOneHost)}`,
    `set-var(txn.site) var(txn.host),map_str(hosts.map)${ifClause}`,
    `set-var(txn.site) var(txn.host),field(2,.,0),map_str(wildcards.map)${ifAlso("!{ var(txn.site) -m found }")}`,
    `set-var(txn.route) var(txn.site),concat(,txn.path,/),map_beg(routes.map)${ifClause}`,
  ];
}

function logLines(hasAccessLogs: boolean): string[] {
  const format = [...requestFields, ...(hasAccessLogs ? [accessLogFormat] : [])].join(" ");
  return [`log-format '${format}'`, ...(hasAccessLogs ? [accessLogLine] : []), ...requestLogLines];
}

/** Redirects plain HTTP clients to HTTPS. */
function redirectRules(scheme: Scheme, { sockets, trustedProxies }: FrontendSettings): string[] {
  if (!sockets.some(({ port }) => port === portOf.https)) return [];
  const rule = `redirect location https://%[${plainHost}]%[pathq] code 308 if { var(txn.route),field(2,:) -m str redirect }`;
  if (trustedProxies.length === 0) return scheme === "http" ? [rule] : [];
  // Behind a trusted proxy, the client's scheme can differ from this frontend's.
  const clientUsedHttp = scheme === "http" ? `!${hasOtherScheme}` : hasOtherScheme;
  return [`${rule} ${clientUsedHttp}`];
}

/** Responds to ACME HTTP-01 challenges statelessly, using only the account thumbprint (RFC 8555, section 8.3). */
function challengeRules(thumbprint: string): string[] {
  if (!/^[\w-]+$/.test(thumbprint)) return [];
  const isChallenge = `{ path_beg ${challengePath} } { path_reg '^${challengePath}[A-Za-z0-9_-]{1,256}$' }`;
  return [
    `return status 200 content-type text/plain lf-string "%[path,field(4,/)].${thumbprint}" if ${isChallenge}`,
  ];
}

const isGuarded = "{ var(txn.route),field(3,:) -m reg ^[^-] }";
const isNotAllowed = (guard: string) => `!${isListed(guard, "allowed")}`;

/**
 * An application may interpret "/%41dmin", "//admin" or "/x/../admin" as "/admin". So the client must also be allowed
 * on the route that matches the normalized path, which is stored in `txn.read`.
 */
const guardRules = [
  ...clientRules(isGuarded),
  // Normalize: decode, lower-case, drop ";parameters", and collapse runs of slashes and backslashes.
  `set-var(txn.read) 'path,url_dec,lower,regsub(";[^/]*","",g),regsub("[/\\x5c]+","/",g)' if ${isGuarded}`,
  `deny deny_status 403 if ${isGuarded} ${isNotAllowed("var(txn.route),field(3,:)")}`,
  // Reject paths that cannot be decoded, or that have "." or ".." segments.
  `deny deny_status 400 if ${isGuarded} !{ var(txn.read) -m found }`,
  `deny deny_status 400 if ${isGuarded} { var(txn.read) -m reg '/[.][.]?(/|$)' }`,
  `deny deny_status 403 if ${isGuarded} ${isNotAllowed(`var(txn.site),concat(,txn.read,/),map_beg(guards.map,${openRoute})`)}`,
  // URL parsers treat "//x/admin" as a host plus "/admin", and disagree on where a parameter after ";" ends.
  `deny deny_status 400 if ${isGuarded} { path -m reg -i '^/[/\\x5c]|;[^/]*(\\x5c|%2f|%5c)' }`,
];
