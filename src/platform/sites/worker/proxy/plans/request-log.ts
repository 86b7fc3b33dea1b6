// HAProxy's counters have no per-route data or percentiles, so requests are also logged to a ring buffer. A quiet route
// logs every request. A busy route logs a random 1-in-N sample, with N as the weight (decision 0183).
import { keyOfText } from "./pages.ts";

/**
 * Below this many requests per second, a route is not sampled. The daemon lowers the quota when many routes are busy.
 */
export const quotaMax = 200;
/** Above the quota, a route logs only a third of the quota, because logging a request costs more than proxying it. */
const thinning = 3;
const keyLengthMax = 64;
const pathBytes = 120;

const routeKey = "var(txn.site),concat(,txn.path,/),map_beg(keys.map)";
/** Describes a sampled request (`txn.drawn`). It is unique and has no spaces, so it doubles as the request's id. */
const description = `%[${routeKey}],%[date(0,ms)],%[rand(1000000)]:%[var(txn.browser)],%[var(txn.weight)],%[src],%[method,bytes(0,16)],%[path,bytes(0,${pathBytes}),ub64enc]`;
const isFastPath = "{ var(txn.backend) -m found }";
const weightRule = `set-var(txn.weight) sc0_http_req_rate,div(proc.quota),mul(${thinning}),add(1)`;
/** A random number below the weight. The request is sampled if it is 0. */
const draw = "rand,mod(txn.weight) -m int";

/** The leading fields of each log line. A frontend has only one log format, so the access log's fields follow them. */
export const requestFields = ["%[var(txn.drawn)]", "%ST", "%ts", "%TR", "%Tw", "%Tc", "%Tr", "%Ta"];

export const requestLogGlobal = `set-var proc.quota int(${quotaMax})`;

export const requestLogSections = [
  // Holds about 4,000 lines. Beyond that, lines are lost while the daemon is not reading.
  "ring requests",
  "  format raw",
  "  maxlen 512",
  "  size 524288",
  "backend route_rates",
  `  stick-table type string len ${keyLengthMax} size 100k expire 10s store http_req_rate(1s)`,
  // A request is only logged when it ends. This table shows in-flight and just-finished requests; gpc0 marks those that
  // got a response.
  "backend open_requests",
  "  stick-table type string len 330 size 20k expire 5s store conn_cur,gpc0",
];

/**
 * The first lines of a frontend. Failures before the rules run, such as handshakes, log at "info" and are filtered out.
 */
export const requestLogLines = [
  "log ring@requests len 512 format raw local0 notice",
  "http-request set-log-level silent",
  "http-response sc-inc-gpc0(2)",
];

/** For a host with a single unrestricted route. Only sampled requests continue to the remaining rules. */
export const fastPathRules = [
  `track-sc0 req.fhdr(host) table route_rates if ${isFastPath}`,
  weightRule,
  `allow if { ${draw} gt 0 }`,
];

/** Must come after route selection, and before any rule that responds to or rejects a request. */
export const requestLogRules = [
  `track-sc0 ${routeKey} table route_rates`,
  `${weightRule} unless ${isFastPath}`,
  `set-var-fmt(txn.drawn) "${description}" if ${isFastPath} || { ${draw} eq 0 }`,
  "set-log-level notice if { var(txn.drawn) -m found }",
];

/**
 * Added to every service backend. A request has only three stick counters, and `client-limits.ts` gets the first claim
 * on sc2, for paths that are not in normal form. Such a request is only seen when it ends.
 */
export const openRequestLine = "http-request track-sc2 var(txn.drawn) table open_requests";

/** Streams the buffered lines, and all future ones, over a command socket. */
export const requestLogCommand = "set timeout cli 24h;show events requests -w";

/** Lists the requests that are still waiting for a response. */
export const waitingCommand = "show table open_requests data.conn_cur gt 0 data.gpc0 eq 0";

/** Lists the requests that ended without a response. */
export const unansweredCommand = "show table open_requests data.conn_cur eq 0 data.gpc0 eq 0";

export function quotaCommand(quota: number): string {
  return `experimental-mode on;set var proc.quota int(${quota})`;
}

/** The route's identifier in log lines: its name, or a hash if the name is too long. */
export function keyOfRoute(name: string): string {
  return name.length <= keyLengthMax ? name : keyOfText(name);
}
