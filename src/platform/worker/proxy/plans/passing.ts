// A proxy passes requests to that of another node while its own routes may be out of date, or while it reaches none of a
// route's tasks. It does so before any rule has judged or changed them, and needs no daemon for it (decision 0193).
import type { Scheme } from "./forwarding.ts";

/** The ports at the nodes' addresses in the ingress network. */
export const peerPorts = { http: 7080, https: 7443, check: 7081 } as const;

/** The names of the servers that stand for other proxies. */
export const peerSlots = ["p0", "p1", "p2"] as const;

const healthPath = "/.well-known/skep/health";

/** With the 4 s in which a daemon notices a cut, this is below the 10 s for which the leader delays a task's stop. */
const staleSeconds = 4;
/** When the managers fail, the sessions of all nodes end within this time. */
const sameLossSeconds = 60;
/** Fills a packet, so that a check fails on a path that loses full-size ones. */
const padding = "x".repeat(1500);

/** `plans/peers.ts` sets the variables of the process. Before that, no condition on them holds. */
const age = "date,sub(proc.confirmed)";
const isStale = `{ ${age} -m int ge ${staleSeconds} }`;
const isCurrent = `{ ${age} -m int lt ${staleSeconds} }`;
const hasUnreached = "{ var(proc.has_unreached) -m bool }";
const mayPass = "{ nbsrv(peers) gt 0 } !{ so_name -m str peer }";
const gate = "abns@skep-gate";
/** Checks tell something only once their gate has been open for a few rounds. */
const isAlone = "{ nbsrv(answering) eq 0 } !{ date,sub(proc.gate_closed) -m int lt 6 }";
/** Without a leader all proxies search in vain, which adds to an overload. So a long search rests for 3 s out of 4. */
const isResting = `{ ${age} -m int ge 10 } { nbsrv(peers) eq 0 } !${hasUnreached} { date,mod(4) -m int gt 0 }`;
const passes = "{ var(txn.pass) -m found }";
const isGrpc = "{ req.fhdr(content-type) -m reg -i '^application/grpc($|[+;])' }";

const passingBackends = (["http", "https"] as const).flatMap((scheme) => [
  { name: `pass_${scheme}`, port: peerPorts[scheme], words: "" },
  { name: `pass_${scheme}_h2`, port: peerPorts[scheme], words: " proto h2" },
]);

/** The peers that can do better than this proxy, and all that it reaches. */
export const checkedBackends = ["peers", "answering"];

/** All backends whose servers are the `peerSlots`. */
export const peerBackends = [...checkedBackends, ...passingBackends.map(({ name }) => name)];

/** A peer answers its check with 200 if it can do better than the caller, and otherwise with 404. */
export const peerSections = [
  "frontend peer_checks",
  `  bind :${peerPorts.check}`,
  `  http-request set-var(txn.age) ${age}`,
  `  http-request return status 200 content-type text/plain string ${padding} if ${[
    `${isCurrent} !${hasUnreached}`,
    `${isCurrent} { req.hdr_val(age) ge ${staleSeconds} }`,
    `{ req.hdr_val(age),sub(txn.age) gt ${sameLossSeconds} }`,
  ].join(" || ")}`,
  "  http-request return status 404",
  // Each check asks here first, and fails without a packet on the network while this proxy needs no other.
  "frontend check_gate",
  `  bind ${gate}`,
  `  http-request return status 404 if { path /peers } ${isResting}`,
  `  http-request return status 200 if { ${age} -m int ge ${staleSeconds - 1} } || ${hasUnreached}`,
  "  http-request set-var(proc.gate_closed) date",
  "  http-request return status 404",
  ...checkedBackend("peers", "200", "inter 2s downinter 1s"),
  ...checkedBackend("answering", "200,404", "inter 5s downinter 2s"),
  ...passingBackends.flatMap(({ name, port, words }) => [
    `backend ${name}`,
    // Each node counts a client's rate for itself.
    "  balance source",
    "  hash-type consistent",
    "  http-reuse never",
    "  option http-server-close",
    ...peerSlots.map(
      (slot) => `  server ${slot} 127.0.0.1:${port} track peers/${slot} send-proxy-v2${words}`,
    ),
  ]),
];

/** A proxy that can pass requests on serves all that others do. So it fails only when none of them answers. */
export const healthSection = [
  "backend health",
  `  http-request return status 503 content-type text/plain string "This node is cut off from the others.\\n" if ${[
    `${isAlone} { var(proc.needs_peers) -m bool }`,
    `${isAlone} ${isCurrent} { var(proc.is_outnumbered) -m bool }`,
  ].join(" || ")}`,
  '  http-request return status 200 content-type text/plain string "ok\\n"',
];

/** Lines of a frontend, before the rules that judge a request. `routeRules` must set `txn.route`, and change nothing. */
export function passingLines(
  scheme: Scheme,
  routeRules: (condition: string) => string[],
): string[] {
  const isUnreached = "{ var(txn.route),field(1,:),map_str(unreached.map) -m found }";
  const rules = [
    ...routeRules(hasUnreached),
    `set-var(txn.pass) bool(1) if ${isStale} ${mayPass} || ${hasUnreached} ${isUnreached} ${mayPass}`,
    `allow if ${passes} || { path ${healthPath} }`,
  ];
  return [
    `bind :${peerPorts[scheme]} name peer accept-proxy`,
    ...rules.map((rule) => `http-request ${rule}`),
  ];
}

/** The choice of the backend for the requests that those lines have taken. */
export function passingChoices(scheme: Scheme): string[] {
  return [
    // `strip` can give a routed request this path.
    `use_backend health if !{ var(txn.backend) -m found } { path ${healthPath} }`,
    `use_backend pass_${scheme}_h2 if ${passes} ${isGrpc}`,
    `use_backend pass_${scheme} if ${passes}`,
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
