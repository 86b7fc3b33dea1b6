// HAProxy's counters do not say who has got an error, or for which path. So it also appends the first answers after
// each reading to two variables. Once those are full, a request costs only a few comparisons (decision 0080).

/** Of each kind. So many fit into one of HAProxy's buffers. */
const samplesMax = 64;
/** The second half is kept for backends with fewer requests a second, which a busy one would crowd out. */
const quietRate = 50;
const pathBytes = 60;

const visitor = "%[srv_name]|%[src,xxh32]-%[var(txn.browser)]";
const kinds = [
  { name: "proc.served", status: "lt 500", text: visitor },
  {
    name: "proc.failed",
    status: "ge 500",
    text: `${visitor}|%[method]|%[var(txn.asked),bytes(0,${pathBytes}),base64]`,
  },
];

/** One answer of a task. */
export interface Sample {
  readonly taskId: string;
  /** A digest of the address and the user agent. */
  readonly client: string;
  /** Method and path if the answer was an error, and otherwise empty. */
  readonly request: string;
}

/** A line of each backend of a service. */
export const sampleBackendLine = `http-after-response set-var(txn.is_quiet) bool(1) if { be_sess_rate lt ${quietRate} }`;

/** Lines of a frontend. Requests that are passed on to another frontend must not reach them. */
export const sampleRequestLines = [
  "http-request set-var(txn.asked) path",
  "http-request set-var(txn.browser) req.fhdr(user-agent),xxh32",
];

/** These must be a frontend's last rules for answers. On a busy site, nearly all answers end at the first. */
export const sampleAnswerLines = [
  ...kinds.flatMap(({ name, status }) => {
    const lacksRoom = (left: number) =>
      `{ status ${status} } !{ var(${name}_room) -m int gt ${left} }`;
    return [
      `allow if ${lacksRoom(samplesMax / 2)} !{ var(txn.is_quiet) -m found }`,
      `allow if ${lacksRoom(0)}`,
    ];
  }),
  "allow unless { var(txn.asked) -m found } { srv_name -m found }",
  ...kinds.flatMap(({ name, status, text }) => [
    `set-var-fmt(${name}) "%[var(${name})]${text};" if { status ${status} }`,
    `set-var(${name}_room) var(${name}_room),sub(1) if { status ${status} }`,
  ]),
].map((rule) => `http-after-response ${rule}`);

/** Prints the samples, and makes room for new ones. A process takes none before its first reading. */
export const samplesCommand = [
  // `set var` needs this mode, which ends with the connection.
  "experimental-mode on",
  ...kinds.map(
    ({ name }) => `get var ${name};set var ${name} str();set var ${name}_room int(${samplesMax})`,
  ),
].join(";");

/** Pure: the samples in the answer to that command. */
export function parseSamples(answer: string): Sample[] {
  const texts = answer.match(/^proc\..*/gm)?.join("") ?? "";
  const found = texts.matchAll(/(\w+):\d+\|(\d*-\d*)(?:\|([A-Z]*)\|([\w+/=]*))?;/g);
  return [...found].map(([, taskId = "", client = "", method, path]) => ({
    taskId,
    client,
    request: path === undefined ? "" : `${method} ${shownPath(path)}`.trim(),
  }));
}

// Clients choose the path, and readers of the service see it. So it loses what may be an id or a token.
function shownPath(base64: string): string {
  const path = Buffer.from(base64, "base64").toString("latin1");
  const isPlain = (part: string) =>
    /^[\w.~-]{0,24}$/.test(part) && !/^\d|\d.*\d.*\d|[A-Z].*[A-Z].*[A-Z]/.test(part);
  return path.replace(/[^/]+/g, (part) => (isPlain(part) ? part : "*")) || "/";
}
