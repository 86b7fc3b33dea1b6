import { secretIdPattern, sentDockerfile } from "../../api/wire/build.ts";
import { readFlagBytes } from "../../base/flag-file.ts";
import { secretBytesMax, secretsHeaders } from "../../operations/build/build-headers.ts";
import { invalid, parseBytes, parseEntries, parseLabels } from "../../project/values/values.ts";

/** The flags of `skep build`. */
export interface BuildFlags {
  tag?: string[];
  file?: string;
  buildArg?: string[];
  label?: string[];
  secret?: string[];
  buildContext?: string[];
  ssh?: string[];
  local?: boolean;
  addHost?: string[];
  target?: string;
  platform?: string;
  network?: string;
  memory?: string;
  cache: boolean;
  pull?: boolean;
  quiet?: boolean;
}

/** The query of POST /build. Throws INVALID_ARGUMENT. */
export function buildQuery(options: BuildFlags): URLSearchParams {
  const { tag = [], buildArg = [], label = [], addHost = [], memory = "0" } = options;
  const query = new URLSearchParams({
    dockerfile: sentDockerfile,
    buildargs: JSON.stringify(parseBuildArgs(buildArg)),
    labels: JSON.stringify(parseLabels("--label", label)),
    target: options.target ?? "",
    platform: options.platform ?? "",
    networkmode: options.network ?? "",
    memory: String(parseBytes("--memory", memory)),
    nocache: String(!options.cache),
    pull: String(options.pull === true),
    q: String(options.quiet === true),
  });
  for (const name of tag) query.append("t", name);
  for (const host of addHost) query.append("extrahosts", host);
  return query;
}

/** The headers of POST /build, with the secrets of `--secret`. Throws INVALID_ARGUMENT. */
export async function buildHeaders({ secret = [] }: BuildFlags): Promise<Record<string, string>> {
  return await secretsHeaders(await Promise.all(secret.map(readSecret)));
}

/** The values of --build-context, by name. Throws INVALID_ARGUMENT. */
export function namedContexts({ buildContext = [] }: BuildFlags): Map<string, string> {
  const entries = buildContext.map((text) => {
    const [, name, value] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
    if (name !== undefined && value !== undefined) return [name, value] as const;
    throw invalid("--build-context", text, "NAME=FOLDER or NAME=docker-image://IMAGE");
  });
  return new Map(entries);
}

async function readSecret(text: string): Promise<[id: string, content: Buffer]> {
  const fields = new Map(parseEntries(text));
  const id = fields.get("id") ?? "";
  if (!secretIdPattern.test(id)) {
    throw invalid("--secret", text, "id=NAME,src=FILE or id=NAME,env=VARIABLE");
  }
  const path = fields.get("src") ?? fields.get("source");
  if (path !== undefined) return [id, await readFlagBytes("--secret", path, secretBytesMax)];
  const value = process.env[fields.get("env") ?? id];
  if (value !== undefined) return [id, Buffer.from(value)];
  throw invalid("--secret", text, "given with src=FILE, or with a variable that is set");
}

/** Parses `--build-arg` values. A name without "=" takes its value from the environment. */
export function parseBuildArgs(texts: readonly string[]): Record<string, string> {
  const assignments = texts.flatMap((text) => {
    if (text.includes("=")) return text;
    return process.env[text] === undefined ? [] : `${text}=${process.env[text]}`;
  });
  return parseLabels("--build-arg", assignments);
}
