import { posix } from "node:path";
import { ExpansionLimit } from "../../../api/syntax/variables/expansion-limit.ts";
import { readDurationNanos } from "../../../base/duration.ts";
import { errorMessage } from "../../../base/errors.ts";
import { signalNumber } from "../../../model/containers/signal.ts";
import type { HealthcheckConfig, ImageConfig } from "../../../model/images/image-config.ts";
import { badRequest } from "../../http/http-error.ts";
import { expandWord, jsonWords, splitWords } from "./change-words.ts";

const changesLengthMax = 16 * 1024;
const portsMax = 65_535;
const healthTimes = new Map([
  ["interval", "intervalMs"],
  ["timeout", "timeoutMs"],
  ["start-period", "startPeriodMs"],
  ["start-interval", "startIntervalMs"],
]);

/** Applies the Dockerfile instructions of `commit --change` and `import --change`. Throws status 400. */
export function applyChanges(base: ImageConfig, changes: readonly string[]): ImageConfig {
  const text = changes.join("\n");
  if (text.length > changesLengthMax)
    throw badRequest(`the changes have more than ${changesLengthMax} characters; use a Dockerfile`);
  let config = base;
  let hasCmd = false;
  const variables = new ExpansionLimit("list of changes").counting((name) =>
    config.env.findLast((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1),
  );
  const expand = (word: string) => expandWord(word, variables);
  const withoutContinuations = text.replace(/\\\r?\n/g, "");
  for (const line of withoutContinuations.split("\n")) {
    const [instruction, rest] = firstWord(line.trim());
    if (instruction === "" || instruction.startsWith("#")) continue;
    try {
      config = { ...config, ...changedFields(instruction, rest, config, expand) };
      if (rest === "") throw badRequest(`${instruction} requires at least one argument`);
    } catch (error) {
      throw badRequest(`invalid change "${line}": ${errorMessage(error)}`);
    }
    // As in a Dockerfile, a new entrypoint drops the command that was meant for the old one.
    hasCmd ||= /^cmd$/i.test(instruction);
    if (/^entrypoint$/i.test(instruction) && !hasCmd && config.entrypoint.length > 0)
      config = { ...config, cmd: [] };
  }
  return config;
}

/** Sets variables ("NAME=value") in an environment. Existing variables keep their position. */
export function withVariables(env: readonly string[], added: readonly string[]): string[] {
  const nameOf = (entry: string) => entry.split("=", 1)[0];
  const byName = new Map([...env, ...added].map((entry) => [nameOf(entry), entry]));
  return [...byName.values()];
}

function changedFields(
  instruction: string,
  rest: string,
  config: ImageConfig,
  expand: (word: string) => string,
): Partial<ImageConfig> {
  const shell = config.shell?.length ? config.shell : ["/bin/sh", "-c"];
  switch (instruction.toUpperCase()) {
    case "CMD":
      return { cmd: jsonWords(rest) ?? [...shell, rest] };
    case "ENTRYPOINT":
      return { entrypoint: jsonWords(rest) ?? [...shell, rest] };
    case "ENV":
      return {
        env: withVariables(
          config.env,
          parsePairs(rest, expand).map((pair) => pair.join("=")),
        ),
      };
    case "LABEL":
      return { labels: { ...config.labels, ...Object.fromEntries(parsePairs(rest, expand)) } };
    case "EXPOSE":
      return { exposedPorts: splitWords(expand(rest)).reduce(withPorts, config.exposedPorts) };
    case "VOLUME":
      return { volumes: [...config.volumes, ...(jsonWords(rest) ?? splitWords(rest)).map(expand)] };
    case "USER":
      return { user: expand(rest) };
    case "WORKDIR":
      return { workingDir: posix.resolve("/", config.workingDir, expand(rest)) };
    case "STOPSIGNAL":
      signalNumber(expand(rest)); // throws for an unknown signal
      return { stopSignal: expand(rest) };
    case "ONBUILD":
      return { onBuild: [...(config.onBuild ?? []), rest] };
    case "HEALTHCHECK":
      return { healthcheck: parseHealthcheck(rest) };
    default:
      throw badRequest(`${instruction} is not a valid change command`);
  }
}

// The forms are "A=1 B=2", and the older "A all the rest".
function parsePairs(text: string, expand: (word: string) => string): [string, string][] {
  const words = splitWords(text);
  const [first = ""] = words;
  if (!first.includes("=") && words.length > 1)
    return [[expand(first), expand(text.slice(first.length).trim())]];
  return words.map((word) => {
    const index = word.indexOf("=");
    if (index <= 0) throw badRequest(`"${word}" is not name=value`);
    return [expand(word.slice(0, index)), expand(word.slice(index + 1))];
  });
}

function withPorts(ports: readonly string[], word: string): readonly string[] {
  const [, first, last = first, protocol = "tcp"] =
    /^(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/.exec(word.toLowerCase()) ?? [];
  const length = Number(last) - Number(first) + 1;
  // A malformed word gives NaN, which fails both comparisons.
  const isValidRange = length > 0 && Number(last) <= portsMax;
  if (!isValidRange) throw badRequest(`"${word}" is not a port such as 80, 53/udp or 8000-8010`);
  if (ports.length + length > portsMax)
    throw badRequest(`an image exposes at most ${portsMax} ports`);
  return [
    ...ports,
    ...Array.from({ length }, (_, index) => `${Number(first) + index}/${protocol}`),
  ];
}

function parseHealthcheck(text: string): HealthcheckConfig {
  let options = { intervalMs: 0, timeoutMs: 0, retries: 0, startPeriodMs: 0, startIntervalMs: 0 };
  let [word, rest] = firstWord(text);
  for (; word.startsWith("--"); [word, rest] = firstWord(rest)) {
    const [name = "", value = ""] = word.slice(2).split("=");
    const field = healthTimes.get(name);
    const nanos = readDurationNanos(value);
    if (name === "retries" && /^\d{1,9}$/.test(value))
      options = { ...options, retries: Number(value) };
    else if (field !== undefined && nanos !== undefined)
      options = { ...options, [field]: Math.round(nanos / 1e6) };
    else throw badRequest(`${word} is not an option such as --interval=30s or --retries=3`);
  }
  if (word.toUpperCase() === "NONE" && rest === "") return { ...options, test: ["NONE"] };
  if (word.toUpperCase() !== "CMD" || rest === "")
    throw badRequest("HEALTHCHECK takes NONE, or CMD and a command");
  const words = jsonWords(rest);
  return { ...options, test: words === undefined ? ["CMD-SHELL", rest] : ["CMD", ...words] };
}

function firstWord(text: string): [word: string, rest: string] {
  const [word = ""] = text.split(/\s/, 1);
  return [word, text.slice(word.length).trim()];
}
