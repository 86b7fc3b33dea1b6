import type { HistoryRecord } from "../../history-records.ts";
import { instructionText } from "./instructions.ts";
import type { BuildPlan, Step } from "./plan-stages.ts";

// Buildah needs a tenth of a second for each step, even for one that only sets a field of the image. Most Dockerfiles
// end with some of those. The forms without variables, quotes and escapes are applied here instead.

interface Settings {
  readonly Cmd?: readonly string[] | null;
  readonly Env?: readonly string[] | null;
  readonly ExposedPorts?: object | null;
  readonly User?: string;
}

type Change = (settings: Settings) => Settings;

/** Pure: the plan without the plain settings at its end, and those steps. */
export function splitLastSettings(plan: BuildPlan): { rest: BuildPlan; last: readonly Step[] } {
  const target = plan.stages.at(-1);
  // Without a layer of its own, the result may be the base image, whose history Skep has not checked.
  if (!target?.steps.some(({ keyword }) => ["RUN", "COPY", "ADD"].includes(keyword))) {
    return { rest: plan, last: [] };
  }
  const count = target.steps.findLastIndex((step) => changeOf(step) === undefined) + 1;
  const stages = plan.stages.with(-1, { ...target, steps: target.steps.slice(0, count) });
  return { rest: { ...plan, stages }, last: target.steps.slice(count) };
}

/** Pure: an image's configuration after the steps that `splitLastSettings` has taken off. */
export function withLastSettings(configText: string, steps: readonly Step[]): string {
  if (steps.length === 0) return configText;
  const document = JSON.parse(configText) as {
    created?: string;
    config?: Settings;
    history?: HistoryRecord[];
  };
  const { created, history = [] } = document;
  const config = steps.reduce((all, step) => changeOf(step)?.(all) ?? all, document.config ?? {});
  const records = steps.map((step) => ({
    created,
    created_by: `/bin/sh -c #(nop) ${instructionText(step)}`,
    empty_layer: true,
  }));
  return JSON.stringify({ ...document, config, history: [...history, ...records] });
}

function changeOf({ keyword, flags, operands, isAdded, isTrigger }: Step): Change | undefined {
  if (flags.length > 0 || isAdded || isTrigger) return undefined;
  const words = operands.trim().split(/[ \t]+/);
  const allAre = (pattern: RegExp) => words.every((word) => pattern.test(word));
  if (keyword === "CMD") {
    const Cmd = commandOf(operands);
    return Cmd && ((settings) => ({ ...settings, Cmd }));
  }
  if (keyword === "USER" && /^[\w.:-]+$/.test(operands)) {
    return (settings) => ({ ...settings, User: operands });
  }
  if (keyword === "ENV" && allAre(/^\w+=[\w.,:/=@+-]*$/)) {
    return (settings) => ({ ...settings, Env: words.reduce(withVariable, settings.Env ?? []) });
  }
  if (keyword !== "EXPOSE" || !allAre(/^[1-9]\d{0,3}(\/tcp|\/udp)?$/)) return undefined;
  const ports = words.map((word) => [word.includes("/") ? word : `${word}/tcp`, {}]);
  return (settings) => ({
    ...settings,
    ExposedPorts: { ...settings.ExposedPorts, ...Object.fromEntries(ports) },
  });
}

function commandOf(operands: string): string[] | undefined {
  try {
    const words: unknown = JSON.parse(operands);
    const isList = Array.isArray(words) && words.every((word) => typeof word === "string");
    return isList && words.length > 0 ? words : undefined;
  } catch {
    return undefined; // It is a command for the shell.
  }
}

function withVariable(env: readonly string[], pair: string): readonly string[] {
  const start = pair.slice(0, pair.indexOf("=") + 1);
  const at = env.findIndex((one) => one.startsWith(start));
  return at < 0 ? [...env, pair] : env.with(at, pair);
}
