// When a task closes a connection without responding, HAProxy may mistake that for a keep-alive timeout and make the
// client retry. For requests that must not run twice, these lines produce a 502 instead. Each such request gets a fresh
// connection to the task, so it cannot hit a real keep-alive timeout (decision 0103).

const mustRunOnce = "!{ method GET HEAD OPTIONS }";

/** gRPC needs end-to-end HTTP/2. The extra hop (see `takesHop`) would lose the status of a stream that ends early. */
const mayHop = "!{ req.fhdr(content-type) -m reg -i '^application/grpc($|[+;])' }";

/** From this major version on, a request can force a fresh connection, and HAProxy returns 502 if that is closed. */
const poolsSince = 3;
const ifPools = `.if version_atleast(${poolsSince}.0)`;

/** A request only reuses idle connections that were opened with the same `txn.pool`. */
const poolOption = "pool-conn-name var(txn.pool)";

export const atMostOnceGlobals = [
  ifPools,
  `setenv POOL "${poolOption}"`,
  ".else",
  "unsetenv POOL",
  ".endif",
];

/** Appended to every `server` line, because HAProxy 3.0 ignores the option in `default-server`. */
export const atMostOnceServerSuffix = `"$\{POOL[*]}"`;

/** The equivalent options for a server added at runtime. `info` is the output of `show info`. */
export function atMostOnceServerOptions(info: string): string[] {
  return Number(/^Version: (\d+)/m.exec(info)?.[1]) >= poolsSince ? [poolOption] : [];
}

/** Whether the request loops back through this frontend, to become the first request of a new connection. */
export const takesHop = "{ var(txn.hop) -m found }";

/**
 * Whether the request may be sent with "Connection: close". Excludes large bodies: a task that rejects one and closes
 * would reset the connection, losing its response.
 */
const mayClose =
  "!{ req.hdr_val(content-length) gt 65536 } !{ req.fhdr(transfer-encoding) -m found } !{ req.fhdr(upgrade) -m found }";

/** Frontend lines that go before the access rules. */
export const atMostOnceLines = [
  ifPools,
  `http-request set-var(txn.pool) uuid if ${mustRunOnce}`,
  ".else",
  // Older versions use a fresh connection and return 502 only for the first request of an HTTP/1.1 client connection.
  `http-request set-var(txn.hop) bool(1) if ${mustRunOnce} ${mayHop} !{ http_first_req }`,
  `http-request allow if ${takesHop}`,
  ".endif",
  // Otherwise each of these requests would leave an idle connection for a second.
  `http-request set-header Connection close if ${mustRunOnce} ${mayClose}`,
];
