// When a task closes a connection without an answer, HAProxy may take that for the end of its keep-alive, and tell the
// client to repeat the request. These lines make it answer 502 to every request that must not run twice. Each gets a new
// connection to its task, which therefore cannot meet that end (decision 0103).

const mustRunOnce = "!{ method GET HEAD OPTIONS }";

/** A call of gRPC needs HTTP/2 all the way. The hop would lose the status of a stream that its task ends early. */
const mayHop = "!{ req.fhdr(content-type) -m reg -i '^application/grpc($|[+;])' }";

/** From this version on, HAProxy answers 502 on a new connection to the task, and a request can ask for one. */
const poolsSince = 3;
const ifPools = `.if version_atleast(${poolsSince}.0)`;

/** A request gets only those idle connections that were opened with the same value of this variable. */
const poolOption = "pool-conn-name var(txn.pool)";

export const singleRunGlobals = [
  ifPools,
  `setenv POOL "${poolOption}"`,
  ".else",
  "unsetenv POOL",
  ".endif",
];

/** The end of a server's line in the configuration. HAProxy 3.0 ignores the option in `default-server`. */
export const singleRunServerWords = `"$\{POOL[*]}"`;

/** Pure: the same for a server that a command adds, by the answer to `show info`. */
export function singleRunServerOptions(info: string): string[] {
  return Number(/^Version: (\d+)/m.exec(info)?.[1]) >= poolsSince ? [poolOption] : [];
}

/** Whether the request goes to this frontend once more, as the first one of a new connection. */
export const takesHop = "{ var(txn.hop) -m found }";

/** A task that refuses a large body and then closes would reset the connection, and lose its answer. */
const mayClose =
  "!{ req.hdr_val(content-length) gt 65536 } !{ req.fhdr(transfer-encoding) -m found } !{ req.fhdr(upgrade) -m found }";

/** Lines of a frontend, before the rules that judge a request. */
export const singleRunLines = [
  ifPools,
  `http-request set-var(txn.pool) uuid if ${mustRunOnce}`,
  ".else",
  // Earlier versions do both only for the first request of a client's HTTP/1.1 connection.
  `http-request set-var(txn.hop) bool(1) if ${mustRunOnce} ${mayHop} !{ http_first_req }`,
  `http-request allow if ${takesHop}`,
  ".endif",
  // Otherwise each of these requests would leave an idle connection for a second.
  `http-request set-header Connection close if ${mustRunOnce} ${mayClose}`,
];
