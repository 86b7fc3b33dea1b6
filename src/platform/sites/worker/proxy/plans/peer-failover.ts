// A proxy forwards requests to another node's proxy (a peer) while its own routes may be stale, or while it cannot
// reach any task of a route. This happens before any rule checks or modifies the request, and works without the daemon
// (decision 0193).
import type { Scheme } from "./forwarding.ts";

/** The ports on which proxies accept peers, at their node's address in the ingress network. */
export const peerPorts = { http: 7080, https: 7443, check: 7081 } as const;

/**
 * The names of the HAProxy servers that point to peers. Their address 127.0.0.1 is a placeholder, replaced at runtime.
 */
export const peerSlots = ["p0", "p1", "p2"] as const;

const healthPath = "/.well-known/skep/health";

/**
 * Routes are stale after this long without confirmation. Together with the 4 s that a daemon needs to detect a
 * partition, this stays below the 10 s by which the leader delays stopping a task.
 */
const staleSeconds = 4;
/**
 * When the managers fail, all nodes lose their sessions within this time, so smaller differences in age are ignored.
 */
const sameOutageSeconds = 60;
/** Pads checks to a full packet, so that they fail on a path with an MTU problem. */
const padding = "x".repeat(1500);

/**
 * Seconds since the routes were last confirmed. Conditions on `proc.*` are false until `peers.ts` sets the variables.
 */
const age = "date,sub(proc.confirmed)";
const isStale = `{ ${age} -m int ge ${staleSeconds} }`;
const isCurrent = `{ ${age} -m int lt ${staleSeconds} }`;
/** Whether this node reaches none of the tasks of some route. */
const hasUnreached = "{ var(proc.has_unreached) -m bool }";
/** A better peer exists, and the request has not come from a peer itself. */
const mayForward = "{ nbsrv(peers) gt 0 } !{ so_name -m str peer }";
const gate = "abns@skep-gate";
/** No peer responds. Check results only count once `check_gate` (below) has been open for a few rounds. */
const isAlone = "{ nbsrv(answering) eq 0 } !{ date,sub(proc.gate_closed) -m int lt 6 }";
/**
 * Without a leader, all proxies check peers in vain, adding load. So after 10 s, checks pause for 3 s out of every 4.
 */
const isBackingOff = `{ ${age} -m int ge 10 } { nbsrv(peers) eq 0 } !${hasUnreached} { date,mod(4) -m int gt 0 }`;
const isForwarded = "{ var(txn.pass) -m found }";
const isGrpc = "{ req.fhdr(content-type) -m reg -i '^application/grpc($|[+;])' }";

const forwardingBackends = (["http", "https"] as const).flatMap((scheme) => [
  { name: `pass_${scheme}`, port: peerPorts[scheme], options: "" },
  { name: `pass_${scheme}_h2`, port: peerPorts[scheme], options: " proto h2" },
]);

/** "peers" has the peers that are in a better state than this proxy, and "answering" has all reachable peers. */
export const checkedBackends = ["peers", "answering"];

/** All backends whose servers are the `peerSlots`. */
export const peerBackends = [...checkedBackends, ...forwardingBackends.map(({ name }) => name)];

/** A peer responds to a check with 200 if it is in a better state than the caller, and otherwise with 404. */
export const peerSections = [
  "frontend peer_checks",
  `  bind :${peerPorts.check}`,
  `  http-request set-var(txn.age) ${age}`,
  `  http-request return status 200 content-type text/plain string ${padding} if ${[
    `${isCurrent} !${hasUnreached}`,
    `${isCurrent} { req.hdr_val(age) ge ${staleSeconds} }`,
    `{ req.hdr_val(age),sub(txn.age) gt ${sameOutageSeconds} }`,
  ].join(" || ")}`,
  "  http-request return status 404",
  // Each check goes through this local gate first. While no peer is needed, it fails here without network traffic.
  "frontend check_gate",
  `  bind ${gate}`,
  `  http-request return status 404 if { path /peers } ${isBackingOff}`,
  `  http-request return status 200 if { ${age} -m int ge ${staleSeconds - 1} } || ${hasUnreached}`,
  "  http-request set-var(proc.gate_closed) date",
  "  http-request return status 404",
  ...checkedBackend("peers", "200", "inter 2s downinter 1s"),
  ...checkedBackend("answering", "200,404", "inter 5s downinter 2s"),
  ...forwardingBackends.flatMap(({ name, port, options }) => [
    `backend ${name}`,
    // Rate limits are counted per node, so keep each client on one peer.
    "  balance source",
    "  hash-type consistent",
    "  http-reuse never",
    "  option http-server-close",
    ...peerSlots.map(
      (slot) => `  server ${slot} 127.0.0.1:${port} track peers/${slot} send-proxy-v2${options}`,
    ),
  ]),
];

/** The node's health endpoint. A proxy can serve anything through its peers, so it fails only if no peer responds. */
export const healthSection = [
  "backend health",
  `  http-request return status 503 content-type text/plain string "This node is cut off from the others.\\n" if ${[
    // All routed tasks run on the nodes of other proxies.
    `${isAlone} { var(proc.needs_peers) -m bool }`,
    // A route is unreachable and several peers are silent, so this node is likely the faulty one.
    `${isAlone} ${isCurrent} { var(proc.is_outnumbered) -m bool }`,
  ].join(" || ")}`,
  '  http-request return status 200 content-type text/plain string "ok\\n"',
];

/** Frontend lines that go before the access rules. `routeRules` must set `txn.route` without modifying the request. */
export function peerFailoverLines(
  scheme: Scheme,
  routeRules: (condition: string) => string[],
): string[] {
  const isUnreached = "{ var(txn.route),field(1,:),map_str(unreached.map) -m found }";
  const rules = [
    ...routeRules(hasUnreached),
    `set-var(txn.pass) bool(1) if ${isStale} ${mayForward} || ${hasUnreached} ${isUnreached} ${mayForward}`,
    `allow if ${isForwarded} || { path ${healthPath} }`,
  ];
  return [
    `bind :${peerPorts[scheme]} name peer accept-proxy`,
    ...rules.map((rule) => `http-request ${rule}`),
  ];
}

/** Selects the backend for the requests that `peerFailoverLines` has intercepted. */
export function peerFailoverBackendRules(scheme: Scheme): string[] {
  return [
    // Exclude routed requests, which can end up with this path after the `strip` option removes their prefix.
    `use_backend health if !{ var(txn.backend) -m found } { path ${healthPath} }`,
    `use_backend pass_${scheme}_h2 if ${isForwarded} ${isGrpc}`,
    `use_backend pass_${scheme} if ${isForwarded}`,
  ];
}

function checkedBackend(name: string, statuses: string, intervals: string): string[] {
  const check = `check ${intervals} fastinter 200ms rise 1 fall 2`;
  return [
    `backend ${name}`,
    "  option httpchk",
    `  http-check connect addr ${gate}`,
    `  http-check send meth GET uri /${name}`,
    "  http-check expect status 200",
    "  http-check connect",
    `  http-check send meth GET uri /${padding} hdr Age %[${age}]`,
    `  http-check expect status ${statuses}`,
    "  timeout check 2s",
    ...peerSlots.map((slot) => `  server ${slot} 127.0.0.1:${peerPorts.check} disabled ${check}`),
  ];
}
