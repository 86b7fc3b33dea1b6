// HAProxy's counters do not show which client or path got an error. So after each read, HAProxy also appends the first
// few responses to two variables. Once those are full, a request costs only a few comparisons (decision 0080).

/** Samples per variable. This many fit into one HAProxy buffer. */
const samplesMax = 64;
/** Half of the samples are reserved for backends below this request rate, which a busy backend would crowd out. */
const quietRate = 50;
const pathBytes = 60;

const serverAndClient = "%[srv_name]|%[src,xxh32]-%[var(txn.browser)]";
const kinds = [
  { name: "proc.served", status: "lt 500", text: serverAndClient },
  {
    name: "proc.failed",
    status: "ge 500",
    text: `${serverAndClient}|%[method]|%[var(txn.asked),bytes(0,${pathBytes}),base64]`,
  },
];

/** One sampled response from a task. */
export interface Sample {
  readonly taskId: string;
  /** A digest of the address and the user agent. */
  readonly client: string;
  /** The method and path if the response was an error; otherwise "". */
  readonly request: string;
}

/** Added to every service backend. */
export const sampleBackendLine = `http-after-response set-var(txn.is_quiet) bool(1) if { be_sess_rate lt ${quietRate} }`;

/** Frontend lines. Requests that are forwarded to another frontend must not reach them. */
export const sampleRequestLines = [
  "http-request set-var(txn.asked) path",
  "http-request set-var(txn.browser) req.fhdr(user-agent),xxh32",
];

/** Must be the frontend's last response rules. On a busy site, nearly all responses stop at the first rule. */
export const sampleResponseLines = [
  ...kinds.flatMap(({ name, status }) => {
    // The variable NAME_room counts the free sample slots.
    const hasAtMostFree = (slots: number) =>
      `{ status ${status} } !{ var(${name}_room) -m int gt ${slots} }`;
    return [
      `allow if ${hasAtMostFree(samplesMax / 2)} !{ var(txn.is_quiet) -m found }`,
      `allow if ${hasAtMostFree(0)}`,
    ];
  }),
  "allow unless { var(txn.asked) -m found } { srv_name -m found }",
  ...kinds.flatMap(({ name, status, text }) => [
    `set-var-fmt(${name}) "%[var(${name})]${text};" if { status ${status} }`,
    `set-var(${name}_room) var(${name}_room),sub(1) if { status ${status} }`,
  ]),
].map((rule) => `http-after-response ${rule}`);

/** Prints and resets the samples. A new worker collects none until this command first runs. */
export const samplesCommand = [
  // `set var` needs this mode, which ends with the connection.
  "experimental-mode on",
  ...kinds.map(
    ({ name }) => `get var ${name};set var ${name} str();set var ${name}_room int(${samplesMax})`,
  ),
].join(";");

/** Parses the response to `samplesCommand`. */
export function parseSamples(response: string): Sample[] {
  const texts = response.match(/^proc\..*/gm)?.join("") ?? "";
  // Each sample is "TASK:PORT|CLIENT;", or for an error "TASK:PORT|CLIENT|METHOD|BASE64_PATH;".
  const found = texts.matchAll(/(\w+):\d+\|(\d*-\d*)(?:\|([A-Z]*)\|([\w+/=]*))?;/g);
  return [...found].map(([, taskId = "", client = "", method, path]) => ({
    taskId,
    client,
    request: path === undefined ? "" : `${method} ${redactPath(path)}`.trim(),
  }));
}

// Anyone who can read the service sees these paths, so mask segments that could be ids or tokens.
function redactPath(base64: string): string {
  const path = Buffer.from(base64, "base64").toString("latin1");
  // A plain segment is short, does not start with a digit, and has fewer than three digits and three capitals.
  const isPlain = (part: string) =>
    /^[\w.~-]{0,24}$/.test(part) && !/^\d|\d.*\d.*\d|[A-Z].*[A-Z].*[A-Z]/.test(part);
  return path.replace(/[^/]+/g, (part) => (isPlain(part) ? part : "*")) || "/";
}
