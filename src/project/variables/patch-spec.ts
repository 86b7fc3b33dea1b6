import { isDeepStrictEqual } from "node:util";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { field, isObject } from "../../base/json-field.ts";
import { byText } from "../../base/lists.ts";
import { imageOf } from "../plan/resolve-images.ts";
import { isSameReference } from "../values/image-names.ts";

/**
 * Pure: the spec that runs, with what differs between `before` and `after`. Its built image, its folders and changes by
 * hand stay, except that the `named` variables get the values of `after` in any case.
 */
export function patchSpec(
  running: ServiceSpecJson,
  before: ServiceSpecJson,
  after: ServiceSpecJson,
  named: readonly string[],
): ServiceSpecJson {
  const [old, wanted, env] = [envOf(before), envOf(after), envOf(running)];
  for (const name of old.keys()) if (!wanted.has(name)) env.delete(name);
  for (const [name, text] of wanted)
    if (old.get(name) !== text || named.includes(name)) env.set(name, text);
  const spec = structuredClone(patched(running, before, after)) as ServiceSpecJson;
  const container = spec.TaskTemplate.ContainerSpec;
  if (container) container.Env = [...env.values()].sort(byText);
  // A tag that stays keeps its digest.
  if (
    container &&
    isSameReference(imageOf(running).replace(/@.*/, ""), imageOf(spec)) &&
    !imageOf(before).includes("@")
  )
    container.Image = imageOf(running);
  return spec;
}

function envOf({ TaskTemplate }: ServiceSpecJson): Map<string, string> {
  return new Map(TaskTemplate.ContainerSpec?.Env?.map((text) => [text.replace(/=.*/s, ""), text]));
}

function patched(running: unknown, before: unknown, after: unknown): unknown {
  if (isDeepStrictEqual(before, after)) return running;
  if (!isObject(running) || !isObject(after)) return after;
  const entries = Object.keys({ ...running, ...after }).map((key) => [
    key,
    patched(field(running, key), field(before, key), field(after, key)),
  ]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}
