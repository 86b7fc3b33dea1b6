/** The id of the route's service if that has an access log, and otherwise empty. */
const loggedService = "var(txn.route),field(4,:)";

/** After the time and the service, it is the "combined" format with the host in front, and two more fields. */
const format = `%[date(0,ms)] %[${loggedService}] %[var(txn.host)] %ci - - [%trg] "%HM %HPO%HQ %HV" %ST %B "%{+E}[var(txn.referer)]" "%{+E}[var(txn.agent)]" %Ta %s`;

/** The buffer in HAProxy's memory. It holds some 15,000 lines while no daemon reads it, and then drops the oldest. */
export const accessLogSection = ["ring access", "  format raw", "  maxlen 4096", "  size 4194304"];

export const accessLogSettings = [
  "log ring@access len 4096 format raw local0",
  `log-format '${format}'`,
];

/** The first rule of a frontend. */
export const silenceRule = "set-log-level silent";

/** These follow the choice of the route. */
export const accessLogRules = [
  "set-log-level info",
  "set-var(txn.referer) req.fhdr(referer),bytes(0,500)",
  "set-var(txn.agent) req.fhdr(user-agent),bytes(0,500)",
].map((rule) => `${rule} if { ${loggedService} -m reg . }`);

/** Makes a command socket send the lines of the buffer, and all further ones. */
export const accessLogCommand = "set timeout cli 24h;show events access -w";

/** Pure: a line of that socket; undefined for other text. Clients choose most of it, so it keeps only printable ASCII. */
export function parseAccessLine(
  line: Buffer,
): { serviceId: string; atMs: number; text: string } | undefined {
  const [, time, serviceId, rest] = /^(\d{1,15}) (\w+) (.*)$/s.exec(line.toString("latin1")) ?? [];
  if (serviceId === undefined || rest === undefined) return undefined;
  const text = rest
    .replace(/ (\w{12})\w*:\d+$| <NOSRV>$/, (_, taskId = "-") => ` ${taskId}`)
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return { serviceId, atMs: Number(time), text };
}
