// HAProxy's counters know neither routes nor percentiles. So it logs requests into a buffer: all of a quiet route, and a
// random one in so many of a busy route, together with that weight (decision 0183).
import { keyOfText } from "./pages.ts";

/** Below this rate a second, all requests of a route are logged. The daemon lowers it while many routes are busy. */
export const quotaMax = 200;
/** A busier route gets a third as many lines, because each costs more than passing on a request. */
const thinning = 3;
const keyLengthMax = 64;
const pathBytes = 120;

const routeKey = "var(txn.site),concat(,txn.path,/),map_beg(keys.map)";
/** It has no blank, and is unique. */
const description = `%[${routeKey}],%[date(0,ms)],%[rand(1000000)]:%[var(txn.browser)],%[var(txn.weight)],%[src],%[method,bytes(0,16)],%[path,bytes(0,${pathBytes}),ub64enc]`;
const isWholeHost = "{ var(txn.backend) -m found }";
const weightRule = `set-var(txn.weight) sc0_http_req_rate,div(proc.quota),mul(${thinning}),add(1)`;
const draw = "rand,mod(txn.weight) -m int";

/** The words with which each line begins. A frontend has only one format, so the access log's words follow. */
export const requestFields = ["%[var(txn.drawn)]", "%ST", "%ts", "%TR", "%Tw", "%Tc", "%Tr", "%Ta"];

export const requestLogGlobal = `set-var proc.quota int(${quotaMax})`;

export const requestLogSections = [
  // It holds some 4,000 lines. More are dropped while the daemon does not read.
  "ring requests",
  "  format raw",
  "  maxlen 512",
  "  size 524288",
  "backend route_rates",
  `  stick-table type string len ${keyLengthMax} size 100k expire 10s store http_req_rate(1s)`,
  // A line is written only when its request ends. This table shows those that are under way or have just ended; gpc0 marks an answer.
  "backend open_requests",
  "  stick-table type string len 330 size 20k expire 5s store conn_cur,gpc0",
];

/** The first lines of a frontend. What fails before the rules, such as a handshake, has the level "info", and is left out. */
export const requestLogLines = [
  "log ring@requests len 512 format raw local0 notice",
  "http-request set-log-level silent",
  "http-response sc-inc-gpc0(2)",
];

/** For a host with a single open route. Only the requests that are drawn go on to further rules. */
export const wholeHostRules = [
  `track-sc0 req.fhdr(host) table route_rates if ${isWholeHost}`,
  weightRule,
  `allow if { ${draw} gt 0 }`,
];

/** These follow the choice of the route, and come before any rule that answers or refuses. */
export const requestLogRules = [
  `track-sc0 ${routeKey} table route_rates`,
  `${weightRule} unless ${isWholeHost}`,
  `set-var-fmt(txn.drawn) "${description}" if ${isWholeHost} || { ${draw} eq 0 }`,
  "set-log-level notice if { var(txn.drawn) -m found }",
];

/**
 * A line of each backend of a service. A request has only three sticky counters. So this comes after `client-limits.ts`,
 * which takes sc2 for a path with an odd spelling; such a request is then seen only at its end.
 */
export const openRequestLine = "http-request track-sc2 var(txn.drawn) table open_requests";

/** Makes a command socket send the lines of the buffer, and all further ones. */
export const requestLogCommand = "set timeout cli 24h;show events requests -w";

export const waitingCommand = "show table open_requests data.conn_cur gt 0 data.gpc0 eq 0";

export const unansweredCommand = "show table open_requests data.conn_cur eq 0 data.gpc0 eq 0";

export function quotaCommand(quota: number): string {
  return `experimental-mode on;set var proc.quota int(${quota})`;
}

/** Pure: what stands for a route's name in the lines. */
export function keyOfRoute(name: string): string {
  return name.length <= keyLengthMax ? name : keyOfText(name);
}
