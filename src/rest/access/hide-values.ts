import { hiddenValue } from "../../api/syntax/diff-values.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { covers } from "../../api/syntax/users/rights.ts";
import { type Masks, masksOf } from "../../api/syntax/variables/mask.ts";
import { withDeadline } from "../../base/async/deadline.ts";
import { field } from "../../base/json-field.ts";
import type { HiddenValues } from "../../gen/skep/HiddenValues.ts";
import { clockToleranceMs } from "../../model/agreed-time.ts";
import type { Reply } from "../http/reply.ts";
import type { RestContext, Route } from "../http/request.ts";

/** The routes whose responses include parts of specs. */
const routesWithSpecs =
  /^\/(services|tasks|configs|secrets|networks|containers|images|volumes|events|releases|stacks|system\/df|swarm\/volumes)\b/;
/** JSON keys that hold user-written text. Under other keys, a match with a value such as "running" is a coincidence. */
const freeTextKeys = new Set(
  `ContainerSpec Labels Constraints LogDriver Options DriverOpts Aliases Image Config HostConfig Mounts Path Args Command
  Processes Log Error Note Attributes from CreatedBy RepoTags DataDirectory`.split(/\s+/),
);
const lookupMaxMs = 1_000;

/** Redacts a string, given its key path in the JSON document. */
type Redactor = (text: string, path: readonly string[]) => string;

/** Redacts from a reply the values of stored stack variables, for all stacks that the caller may not deploy. */
export async function redactStoredValues(
  reply: Reply,
  { pattern }: Route,
  rights: readonly string[],
  { backend, clock }: RestContext,
): Promise<Reply> {
  if (rights.includes("admin") || !routesWithSpecs.test(pattern)) return reply;
  // A deployer without the `read` right sees only the networks, secrets and configs of other stacks.
  if (!rights.includes("read") && !/^\/(networks|secrets|configs)\b/.test(pattern)) return reply;
  // The values are fetched after the response was built, so that they cover everything it can contain.
  let hidden: { stacks: HiddenValues[] } | undefined;
  const pastSeconds = (clock.now() - clockToleranceMs) / 1000;
  const redact = async (json: unknown) => {
    // Past events reuse a single lookup, since a replay can span a month of stored events.
    const isPast = Array.isArray(json) && Number(field(json[0], "time")) < pastSeconds;
    if (!isPast || !hidden)
      hidden = backend.node.swarmState().manager
        ? await backend.cluster.listHiddenValues({})
        : undefined;
    return redactJson(json, hidden?.stacks, (stack) => covers(rights, `deploy=${stack}`));
  };
  if (reply.kind === "json") return { ...reply, body: await redact(reply.body) };
  if (reply.kind !== "stream" || !reply.contentType.includes("json")) return reply;
  if (/\/(logs|stats)$/.test(pattern)) return reply;
  // A chunk is an event, or some items of a long list.
  async function* chunks(all: AsyncIterable<Uint8Array | string>) {
    for await (const chunk of all) {
      // Splits the chunk into leading punctuation, comma-separated JSON objects, and trailing whitespace.
      const [, start, items, end] = /^([^{]*)(\{.*\})(\s*)$/s.exec(String(chunk)) ?? [];
      if (items === undefined) {
        yield chunk;
        continue;
      }
      const redacted = await redact(JSON.parse(`[${items}]`));
      const withoutBrackets = JSON.stringify(redacted).slice(1, -1);
      yield `${start}${withoutBrackets}${end}`;
    }
  }
  return { ...reply, chunks: chunks(reply.chunks) };
}

/** Returns the masks for the stored variables of all stacks, for a manager's logs. Never rejects. */
export async function loadLogMasks({ backend, clock }: RestContext): Promise<Masks> {
  if (!backend.node.swarmState().manager) return masksOf([]);
  const lookup = backend.cluster.listHiddenValues({});
  const hidden = await withDeadline(clock, lookupMaxMs, "finding the stored values", lookup).catch(
    () => undefined,
  );
  return masksOf(hidden?.stacks.flatMap(({ values }) => values) ?? []);
}

/**
 * Redacts stored variable values from an object or list. A worker does not know the values (`stacks` is undefined), so
 * it redacts every field that could contain one.
 */
export function redactJson(
  json: unknown,
  stacks: readonly HiddenValues[] | undefined,
  mayDeploy: (stack: string) => boolean,
): unknown {
  const otherStacks = stacks?.filter(({ stack }) => !mayDeploy(stack));
  if (otherStacks?.length === 0) return json;
  const redactors = new Map(otherStacks?.map((values) => [values.stack, createRedactor(values)]));
  // For objects of an unknown stack: masks the values of all other stacks.
  const fallbackRedactor = createRedactor({
    stack: "",
    names: [],
    values: otherStacks?.flatMap(({ values }) => values) ?? [],
  });
  const redactorFor = (stack: string | undefined): Redactor | undefined => {
    const areValuesKnown = otherStacks !== undefined;
    if (areValuesKnown) return stack === undefined ? fallbackRedactor : redactors.get(stack);
    if (stack === undefined) return redactProcesses;
    return mayDeploy(stack) ? undefined : redactAllUserFields;
  };
  const redactItem = (item: unknown): unknown => {
    const redact = redactorFor(stackOf(item));
    return redact ? walk(item, [], redact) : item;
  };
  return Array.isArray(json) ? json.map(redactItem) : redactItem(json);
}

function createRedactor({ names, values }: HiddenValues): Redactor {
  let cached: Masks | undefined;
  const mask = (text: string, kind: keyof Masks = "data") => {
    cached ??= masksOf(values);
    return cached[kind](text);
  };
  return (text, path) => {
    if (path.at(-1) === "Env" && names.includes(text.replace(/=.*/s, "")))
      return withoutValue(text);
    // A blocker's cause may quote a task's error.
    if (path.at(-2) === "Blocker" && path.at(-1) === "Cause") return mask(text, "message");
    if (path.at(-1) !== "Data") {
      const key = path.find((candidate) => freeTextKeys.has(candidate));
      if (key === undefined) return text;
      return mask(text, key === "Error" || key === "Note" ? "message" : "data");
    }
    // "Data" is the content of a config, in base64.
    const content = Buffer.from(text, "base64").toString();
    return mask(content) === content ? text : Buffer.from(mask(content)).toString("base64");
  };
}

function redactAllUserFields(text: string, path: readonly string[]): string {
  const key = path.at(-1) ?? "";
  if (key === "Env") return withoutValue(text);
  const isLabel = /^(Labels|Attributes)$/.test(path.at(-2) ?? "");
  const isUserLabel = isLabel && !/^(com\.docker\.|name$|exitCode$)/.test(key);
  const isCommandOrOutput = /^(Path|Args|Cmd|Command|Entrypoint|Test|Output|DataDirectory)$/.test(
    key,
  );
  return isUserLabel || isCommandOrOutput ? hiddenValue : text;
}

// The responses of `top` and `system df` do not say which stack they belong to.
function redactProcesses(text: string, path: readonly string[]): string {
  if (path[0] === "Containers" || path[0] === "ContainerUsage")
    return redactAllUserFields(text, path);
  // Keeps the program's name, and hides its arguments.
  return path[0] === "Processes" ? text.replace(/ .*/s, ` ${hiddenValue}`) : text;
}

function withoutValue(variable: string): string {
  return variable.replace(/=.*/s, `=${hiddenValue}`);
}

/** The stack of an API object: from its labels, from an event's attributes, or from a release's `Stack` field. */
function stackOf(item: unknown): string | undefined {
  const spec = field(item, "Spec");
  const labels = [item, spec, field(spec, "ContainerSpec"), field(item, "Config")].map((object) =>
    field(object, "Labels"),
  );
  return [...labels, field(field(item, "Actor"), "Attributes")]
    .map((labelMap) => field(labelMap, stackLabel))
    .concat(field(field(item, "Release") ?? item, "Stack"))
    .find((stack) => typeof stack === "string");
}

function walk(value: unknown, path: readonly string[], redact: Redactor): unknown {
  if (typeof value === "string") return redact(value, path);
  if (Array.isArray(value)) return value.map((child) => walk(child, path, redact));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, child]) => [key, walk(child, [...path, key], redact)]),
  );
}
