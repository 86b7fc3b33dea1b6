import { isIP } from "node:net";
import {
  type Hook,
  hasNoNetwork,
  type OptionKey,
  optionIn,
  optionLabels,
} from "../api/syntax/compose-labels.ts";
import { routesIn } from "../api/syntax/service-labels.ts";
import { tryJson } from "../base/json-field.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../gen/skep/TaskSpec.ts";
import { invalid } from "./common-checks.ts";
import { parseDeviceRule, type Throttle, throttleKinds } from "./containers/host-options.ts";

type Spec = TaskSpec | null | undefined;
/** A validator for an option's value, and a description of the valid values for error messages. */
type Syntax = readonly [isValid: (text: string) => boolean, expected: string];

const itemsMax = 32;

const literal = (expected: string): Syntax => [(text) => text === expected, expected];
const integer = (min: number, max = Number.MAX_SAFE_INTEGER): Syntax => [
  (text) => /^-?\d+$/.test(text) && Number(text) >= min && Number(text) <= max,
  `a whole number from ${min} to ${max}`,
];
const hooks: Syntax = [
  (text) => readList(text, isHook) !== undefined,
  `a JSON list of up to ${itemsMax} commands, each with args, env, user and cwd`,
];

/** Compose options that Swarm's service spec lacks. They are stored as container labels. */
const syntax: Readonly<Record<OptionKey, Syntax>> = {
  cpu_shares: integer(2, 262_144),
  cpuset: [(text) => text.split(",").every(isCpuRange), "a list of processors such as 0-2,4"],
  mem_reservation: integer(1),
  memswap_limit: integer(-1),
  mem_swappiness: integer(0, 100),
  network_mode: literal("none"),
  entrypoint: literal("none"),
  post_start: hooks,
  pre_stop: hooks,
  ipc: literal("host"),
  uts: literal("host"),
  cgroup: literal("host"),
  userns_mode: literal("host"),
  blkio_config: [
    (text) => readList(text, isThrottle) !== undefined,
    `a JSON list of up to ${itemsMax} limits, each with a kind, a path below /dev and a rate`,
  ],
  device_cgroup_rules: [
    (text) => text.split(",").every(parseDeviceRule),
    "a list of rules such as c 188:* rwm",
  ],
  dns: [
    (text) => text.split(",").every((item) => isIP(item) !== 0 || /^\w[\w.-]{0,252}$/.test(item)),
    "a list of addresses and names of services",
  ],
};

const optionKeys = Object.keys(syntax) as readonly OptionKey[];

/** Who may set each option. Only one that grants no access to the host may be open to deployers. */
const access: Readonly<Record<OptionKey, "deployers" | "admins">> = {
  cpu_shares: "deployers",
  cpuset: "deployers",
  mem_reservation: "deployers",
  memswap_limit: "deployers",
  mem_swappiness: "deployers",
  network_mode: "deployers",
  entrypoint: "deployers",
  post_start: "deployers",
  pre_stop: "deployers",
  blkio_config: "deployers",
  dns: "deployers",
  ipc: "admins",
  uts: "admins",
  cgroup: "admins",
  userns_mode: "admins",
  device_cgroup_rules: "admins",
};

/** The labels of the options that deployers may set. */
export const confinedOptionLabels: readonly string[] = optionKeys
  .filter((key) => access[key] === "deployers")
  .map((key) => optionLabels[key]);

/**
 * Reads an option from the container labels. Undefined if it is unset or malformed (`checkOptions` rejects bad values).
 */
export function optionOf(spec: Spec, key: OptionKey): string | undefined {
  const text = optionIn(key, spec?.container?.labels);
  const [isValid] = syntax[key];
  return text !== undefined && isValid(text) ? text : undefined;
}

export function hasOptions(spec: Spec): boolean {
  return optionKeys.some((key) => optionIn(key, spec?.container?.labels) !== undefined);
}

/** One-off tasks (`service run`) get no hooks, because hooks belong to the service's main process. */
export function hooksOf(spec: Spec, key: "post_start" | "pre_stop"): readonly Hook[] {
  return spec?.oneOff ? [] : (readList(optionOf(spec, key) ?? "[]", isHook) ?? []);
}

/** The task's own name servers: addresses, and names of services on its networks. */
export function nameServersOf(spec: Spec): string[] {
  return [
    ...(optionOf(spec, "dns")?.split(",") ?? []),
    ...(spec?.container?.dns?.nameservers ?? []),
  ];
}

export function throttlesOf(spec: Spec): readonly Throttle[] | undefined {
  const text = optionOf(spec, "blkio_config");
  return text === undefined ? undefined : readList(text, isThrottle);
}

/** Throws INVALID_ARGUMENT for a malformed option, and for one that contradicts the spec. */
export function checkOptions({ task, endpoint, annotations }: ServiceSpec): void {
  const labels = task?.container?.labels;
  for (const key of optionKeys) {
    const text = optionIn(key, labels);
    if (text === undefined || optionOf(task, key) !== undefined) continue;
    const excerpt = JSON.stringify(text.slice(0, 200));
    const [, expected] = syntax[key];
    throw invalid(
      key,
      `the container label ${optionLabels[key]} must be ${expected}, not ${excerpt}`,
    );
  }
  const memoryBytes = task?.resources?.limits?.memoryBytes ?? 0;
  const swapBytes = Number(optionOf(task, "memswap_limit") ?? -1);
  const isSwapLimited = swapBytes >= 0;
  if (isSwapLimited && (memoryBytes === 0 || swapBytes < memoryBytes)) {
    throw invalid(
      "memswap_limit",
      'it counts memory and swap together, so it needs a memory limit that is not above it; correct it in the compose file; or, to set the memory and the additional swap of a service, run "skep service update --limit-memory SIZE --memory-swap SIZE SERVICE"',
    );
  }
  const needsNetwork =
    task?.networks.length || endpoint?.ports.length || routesIn(annotations?.labels);
  if (hasNoNetwork(labels) && needsNetwork) {
    throw invalid("network_mode none", "such a service can have no networks, ports or routes");
  }
}

function isCpuRange(text: string): boolean {
  const [, first, last = first] = /^(\d{1,4})(?:-(\d{1,4}))?$/.exec(text) ?? [];
  // Malformed text gives NaN, which fails the comparison.
  return Number(first) <= Number(last);
}

function readList<T>(text: string, isItem: (value: unknown) => value is T): T[] | undefined {
  const list = tryJson(text);
  return Array.isArray(list) && list.length <= itemsMax && list.every(isItem) ? list : undefined;
}

function isHook(value: unknown): value is Hook {
  const { args, env, user, cwd } = Object(value) as Record<string, unknown>;
  const areStrings = (list: unknown): list is string[] =>
    Array.isArray(list) && list.every((item) => typeof item === "string" && !item.includes("\0"));
  return areStrings(args) && args.length > 0 && areStrings(env) && areStrings([user, cwd]);
}

function isThrottle(value: unknown): value is Throttle {
  const { kind, path, rate } = Object(value) as Record<string, unknown>;
  // A path below /dev, without ".." or control characters.
  const isDevice = typeof path === "string" && /^\/dev\/(?!.*\.\.)\P{Cc}+$/u.test(path);
  return (
    throttleKinds.some((candidate) => candidate === kind) &&
    isDevice &&
    Number.isSafeInteger(rate) &&
    Number(rate) >= 0
  );
}
