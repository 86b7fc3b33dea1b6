import { familyOf, formatCidr, parseCidr } from "../../../base/cidr.ts";
import { readGoDurationNanos } from "../../../base/duration.ts";
import { type ClusterError, invalidArgument } from "../../../base/errors.ts";
import { routesLabel } from "../service-labels.ts";

const routesMax = 1000;
const subnetsMax = 100;
const requestsMax = 1_000_000;
/** The largest `slow=` threshold. It is below the proxy's response timeout of one hour. */
const slowMaxMs = 1_800_000;
const hostMax = 253;
const pathMax = 255;
/** One year, as the browsers' HSTS preload list requires. */
const hstsSeconds = 31_536_000;
/** Error messages truncate the quoted input to this length. */
const shownMax = 120;

/** The units of the option `rate`, in seconds. */
export const ratePeriods: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600 };

/** The names of the options that `parseRoute` accepts. */
export const routeOptionNames: readonly string[] = [
  ...["sticky", "protocol", "http", "http2", "strip", "compress", "hsts", "redirect"],
  ...["allow", "deny", "login", "rate", "slow", "errors", "error-page"],
];

/** A parsed route. The proto message `Route` documents the fields. */
export interface RouteSpec {
  host: string;
  path: string;
  port: number;
  isHttp2: boolean;
  isSticky: boolean;
  servesHttp: boolean;
  allowed: string[];
  refusesHttp2?: boolean;
  slowMs?: number;
  /** The threshold of `errors=`. 100 stands for "off". */
  errorsPercent?: number;
  redirectTo?: string;
  stripsPrefix?: boolean;
  login?: string;
  hsts?: { seconds: number; scope: string } | null;
  errorPage?: string;
  denied?: { subnets: string[] } | null;
  rate?: { requests: number; seconds: number } | null;
  compresses?: boolean;
  turnedOff?: { names: string[] } | null;
}

/** Parses "HOST[/PATH]:PORT[,OPTION…]". Throws INVALID_ARGUMENT; `subject` names the input in the message. */
export function parseRoute(text: string, subject = "route"): RouteSpec {
  const fail = (reason: string) => refusal(subject, text, reason);
  const [target = "", ...options] = text.split(",");
  const [, host = "", path = "", port] = /^([^/:]*)([^:]*)(?::(\d{1,9}))?$/.exec(target) ?? [];
  const isRedirect = options.some((option) => option.trim().startsWith("redirect="));
  if (port === undefined && !isRedirect) {
    throw fail("write HOST[/PATH]:PORT with the port of the tasks, such as shop.example.com:8000");
  }
  if (!isRouteHost(host)) {
    throw fail(
      "the host must be a DNS name of letters, digits, '-' and '.', such as shop.example.com or *.example.com",
    );
  }
  // Slash-separated segments, none of which is "." or "..".
  const pathPattern = /^(\/(?!\.\.?(\/|$))[\w.~@-]+)*\/?$/;
  if (path.length > pathMax || !pathPattern.test(path)) {
    throw fail(
      `the path must be a prefix such as /api/v1, of at most ${pathMax} letters, digits and _.~@-`,
    );
  }
  if (Number(port) < 1 || Number(port) > 65_535) throw fail("the port must be from 1 to 65535");
  const route: RouteSpec = {
    host: host.toLowerCase(),
    path: path.replace(/\/$/, ""),
    port: isRedirect ? 0 : Number(port),
    isHttp2: false,
    isSticky: false,
    servesHttp: false,
    allowed: [],
  };
  for (const option of options) applyOption(route, option.trim(), fail);
  const isGrpc = options.some((option) => option.trim() === "protocol=grpc");
  const conflict = conflictOf(route, isGrpc);
  if (conflict !== undefined) throw fail(conflict);
  return route;
}

/** Reads the label. Throws INVALID_ARGUMENT. */
export function parseRoutes(label: string, subject = `route (label ${routesLabel})`): RouteSpec[] {
  const texts = routeTexts(label);
  if (texts.length > routesMax) {
    throw refusal(subject, label, `a service may have at most ${routesMax} routes`);
  }
  const names = new Set<string>();
  return texts.map((text) => {
    const route = parseRoute(text, subject);
    const name = routeName(route);
    if (names.has(name)) throw refusal(subject, text, `${name} is given twice: keep one`);
    names.add(name);
    return route;
  });
}

/** The entries of the label, which semicolons separate. */
export function routeTexts(label = ""): string[] {
  return label.split(";").flatMap((text) => text.trim() || []);
}

/** The unique name of a route, such as "shop.example.com/api". */
export function routeName({ host, path }: Pick<RouteSpec, "host" | "path">): string {
  return host + path;
}

/** The `routeName` of a route's text, which may lack its port. */
export function routeNameIn(text: string): string {
  const [, host = "", path = ""] = /^([^/:,]*)([^:,]*)/.exec(text) ?? [];
  return host.toLowerCase() + path.replace(/\/$/, "");
}

/** Formats the options of a route in the syntax that `parseRoute` reads. */
export function routeOptions(route: RouteSpec): string[] {
  const { isHttp2, isSticky, servesHttp, allowed, hsts } = route;
  return [
    ...(route.turnedOff?.names ?? []).map((name) => `${name}=off`),
    ...(isHttp2 ? ["protocol=h2c"] : []),
    ...(isSticky ? ["sticky"] : []),
    ...(servesHttp ? ["http=serve"] : []),
    ...allowed.map((subnet) => `allow=${subnet}`),
    ...(route.denied?.subnets ?? []).map((subnet) => `deny=${subnet}`),
    ...[
      route.rate && `rate=${route.rate.requests}/${unitOf(route.rate.seconds)}`,
      route.compresses && "compress",
      route.refusesHttp2 !== undefined && `http2=${route.refusesHttp2 ? "off" : "on"}`,
      route.redirectTo && `redirect=${route.redirectTo}`,
      route.stripsPrefix && "strip",
      route.slowMs && `slow=${slowThresholdText(route.slowMs)}`,
      route.errorsPercent &&
        `errors=${route.errorsPercent === 100 ? "off" : `${route.errorsPercent}%`}`,
      route.login && `login=${route.login}`,
      hsts && (hsts.seconds === hstsSeconds ? "hsts" : `hsts=${hsts.seconds}`),
      hsts && hsts.scope !== "host" && `hsts=${hsts.scope}`,
      route.errorPage && `error-page=${route.errorPage}`,
    ].flatMap((option) => option || []),
  ];
}

/** The text that `parseRoute` reads as this route. */
export function routeText(route: RouteSpec): string {
  const target = route.redirectTo ? routeName(route) : `${routeName(route)}:${route.port}`;
  return [target, ...routeOptions(route)].join(",");
}

/** The value of `slow=`. */
export function slowThresholdText(ms: number): string {
  return ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`;
}

/** An address or subnet as a subnet in canonical form; undefined for any other text. */
export function readSubnet(text: string): string | undefined {
  const cidr = text.includes("/") ? text : `${text}/${familyOf(text) === 4 ? 32 : 128}`;
  try {
    return formatCidr(parseCidr(cidr));
  } catch {
    return undefined;
  }
}

/** An INVALID_ARGUMENT error that shows the text on one line. */
export function refusal(subject: string, text: string, reason: string): ClusterError {
  const shown = JSON.stringify(text.length > shownMax ? `${text.slice(0, shownMax)}…` : text);
  return invalidArgument(`${subject} ${shown}: ${reason}`);
}

/** Whether the text is a DNS name, optionally starting with "*.". IP addresses are rejected. */
export function isRouteHost(text: string): boolean {
  const labels = text.replace(/^\*\./, "").split(".");
  return (
    text.length <= hostMax &&
    labels.every((label) => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/i.test(label)) &&
    !/^\d+$/.test(labels.at(-1) ?? "")
  );
}

function applyOption(route: RouteSpec, option: string, fail: Fail): void {
  const [, name = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(option) ?? [];
  if (/^sticky(=(true|false))?$/.test(option)) route.isSticky = value !== "false";
  else if (/^protocol=(http|h2c|grpc)$/.test(option)) route.isHttp2 = value !== "http";
  else if (/^http=(redirect|serve)$/.test(option)) route.servesHttp = value === "serve";
  else if (/^http2=(on|off)$/.test(option)) route.refusesHttp2 = value === "off";
  else if (/^strip(=(true|false))?$/.test(option)) route.stripsPrefix = value !== "false";
  else if (/^compress(=(true|false))?$/.test(option)) route.compresses = value !== "false";
  else if (/^(login|allow|deny|rate)=off$/.test(option))
    route.turnedOff = { names: [...new Set([...(route.turnedOff?.names ?? []), name])] };
  else if (name === "allow" || name === "deny") addSubnet(route, name, value, fail);
  else if (name === "rate") route.rate = parseRate(route.rate, value, fail);
  else if (name === "hsts") route.hsts = parseHsts(route.hsts, value, fail);
  else if (name === "slow") route.slowMs = parseSlowThreshold(route.slowMs, value, fail);
  else if (name === "errors")
    route.errorsPercent = parseErrorsPercent(route.errorsPercent, value, fail);
  else if (Object.hasOwn(namingOptions, name))
    applyName(route, name as keyof typeof namingOptions, value, fail);
  else {
    throw fail(
      "the options are sticky, protocol=grpc or h2c, http=serve, http2=off, strip, hsts, redirect=HOST, login=SECRET, error-page=CONFIG and compress; for limits, rate=100/m, slow=500ms, errors=5%, and allow=SUBNET or deny=SUBNET for each subnet",
    );
  }
}

type Fail = (reason: string) => Error;

const isFileName = (text: string) => /^[\w.-]{1,255}$/.test(text);
const isTarget = (text: string) => text.length > 1 && !text.startsWith("*") && isRouteHost(text);
/** The options whose value is a name, each with its field, its validator, and its description for errors. */
const namingOptions = {
  redirect: ["redirectTo", isTarget, "one host without a scheme or a path, such as example.com"],
  login: ["login", isFileName, "the name of one secret with lines USER:PASSWORD"],
  "error-page": ["errorPage", isFileName, "the name of one config with HTML"],
} as const;

function applyName(
  route: RouteSpec,
  option: keyof typeof namingOptions,
  value: string | undefined,
  fail: Fail,
): void {
  const [field, isValid, expected] = namingOptions[option];
  const isGivenTwice = field in route;
  if (value === undefined || !isValid(value) || isGivenTwice)
    throw fail(`${option} takes ${expected}`);
  route[field] = option === "redirect" ? value.toLowerCase() : value;
}

function addSubnet(
  route: RouteSpec,
  option: "allow" | "deny",
  text: string | undefined,
  fail: Fail,
): void {
  const subnet = readSubnet(text ?? "");
  if (subnet === undefined)
    throw fail(`${option} takes an address or a subnet, such as 10.0.0.0/8`);
  const subnets = [...(option === "allow" ? route.allowed : (route.denied?.subnets ?? [])), subnet];
  if (subnets.length > subnetsMax)
    throw fail(`a route may ${option} at most ${subnetsMax} subnets`);
  if (option === "allow") {
    route.allowed = subnets;
    return;
  }
  // Some programs log clients as IPv4-mapped addresses, but a deny rule in that form would never match.
  const isIpv4Mapped = parseCidr(subnet).first >> 32n === 0xffffn;
  if (isIpv4Mapped) throw fail("deny takes an address of IPv4 without ::ffff:");
  route.denied = { subnets };
}

function parseRate(existing: RouteSpec["rate"], value: string | undefined, fail: Fail) {
  const [, count, unit = ""] = /^([1-9]\d*)\/(s|m|min|h)$/.exec(value ?? "") ?? [];
  const [requests, seconds] = [Number(count), ratePeriods[unit.charAt(0)]];
  if (!existing && seconds !== undefined && requests <= requestsMax) return { requests, seconds };
  throw fail(`rate takes one limit of 1 to ${requestsMax} requests, such as 20/s, 100/m or 5000/h`);
}

function unitOf(seconds: number): string | undefined {
  return Object.keys(ratePeriods).find((unit) => ratePeriods[unit] === seconds);
}

function parseSlowThreshold(
  existing: number | undefined,
  value: string | undefined,
  fail: Fail,
): number {
  const ms = (readGoDurationNanos(value ?? "") ?? 0) / 1e6;
  if (existing === undefined && ms >= 1 && ms <= slowMaxMs) return Math.round(ms);
  throw fail("slow takes one duration from 1ms to 30m, such as slow=500ms or slow=2s");
}

function parseErrorsPercent(
  existing: number | undefined,
  value: string | undefined,
  fail: Fail,
): number {
  const percent = value === "off" ? 100 : Number(/^(\d{1,2}(\.\d)?)%$/.exec(value ?? "")?.[1]);
  if (existing === undefined && percent > 0) return percent;
  throw fail("errors takes one share from 0.1% to 99.9%, such as errors=20%, or errors=off");
}

function parseHsts(existing: RouteSpec["hsts"], value: string | undefined, fail: Fail) {
  const hsts = existing ?? { seconds: hstsSeconds, scope: "host" };
  // The option may be repeated. "preload" includes "subdomains", which must not narrow it.
  if (value === undefined || (value === "subdomains" && hsts.scope === "preload")) return hsts;
  if (value === "subdomains" || value === "preload") return { ...hsts, scope: value };
  if (/^\d{1,9}$/.test(value)) return { ...hsts, seconds: Number(value) };
  throw fail("hsts takes nothing, a number of seconds, subdomains or preload");
}

function conflictOf(route: RouteSpec, isGrpc: boolean): string | undefined {
  // "deny=off" may come with subnets, which then replace the inherited ones.
  const values = { login: route.login, allow: route.allowed[0], rate: route.rate };
  for (const [name, value] of Object.entries(values))
    if (value && route.turnedOff?.names.includes(name))
      return `${name} is both set and turned off: keep one`;
  if (route.redirectTo === route.host) return "it redirects to itself: name another host";
  if (
    route.redirectTo &&
    (route.isSticky || route.isHttp2 || route.errorPage || route.compresses)
  ) {
    return "a redirect reaches no task: remove sticky, protocol, compress and error-page";
  }
  if (route.redirectTo && route.slowMs) return "a redirect reaches no task: remove slow";
  if (route.redirectTo && route.errorsPercent) return "a redirect reaches no task: remove errors";
  if (route.stripsPrefix && route.path === "")
    return "strip needs a path, as in shop.example.com/api:8000,strip";
  return isGrpc && route.refusesHttp2 ? "clients of gRPC need HTTP/2: remove http2=off" : undefined;
}
