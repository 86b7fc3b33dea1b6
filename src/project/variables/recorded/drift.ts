import { isSameReference } from "../../../api/syntax/image-reference.ts";
import type { ServiceSpecJson } from "../../../api/wire/service.ts";
import { isClusterError } from "../../../base/errors.ts";
import { byText } from "../../../base/lists.ts";
import { scopedName } from "../../names.ts";
import type { StackModel } from "../../schema/stack-model.ts";
import { unescapeBraces } from "../../semantics/container.ts";
import type { UpContext } from "../../semantics/draft.ts";
import { storedEntries } from "../stored-files.ts";
import type { InputGroup } from "./input-groups.ts";
import { probesMax } from "./pending.ts";
import { hasComposeFiles, replay, replayContext, withProbeValues } from "./replay.ts";

/** The texts of a service that may hold a variable's value, by a key such as "image" or "=PASSWORD". */
type Texts = ReadonlyMap<string, string>;

/**
 * Adds to `pending` the stored variables that a release has applied, but that a service has lost since, as after
 * `service rollback`. Covers the environment, the image and the command.
 */
export function withDrift(
  pending: ReadonlyMap<string, readonly string[]>,
  groups: readonly InputGroup[],
  specs: readonly ServiceSpecJson[],
  context: UpContext,
): Map<string, readonly string[]> {
  const all = new Map(pending);
  for (const [name, service] of groups.flatMap((group) => driftIn(group, specs, context)))
    all.set(name, [...new Set([...(all.get(name) ?? []), service])].sort(byText));
  return all;
}

function driftIn(
  group: InputGroup,
  specs: readonly ServiceSpecJson[],
  baseContext: UpContext,
): (readonly [variable: string, service: string])[] {
  const { inputs, services } = group;
  if (services.length === 0 || !hasComposeFiles(inputs)) return [];
  const [context, { stack }] = [replayContext(group, baseContext), baseContext];
  const { model } = replay(inputs, context);
  const suspects = specs
    .filter(({ Name }) => services.includes(Name))
    .flatMap((spec) => {
      const texts = wantedTexts(stack, model, spec.Name);
      const running = runningTexts(spec, texts.get("image") ?? "");
      return [...texts].flatMap(([key, wanted]) =>
        lostNames(storedEntries(inputs), wanted, running.get(key) ?? "").map((name) => ({
          name,
          service: spec.Name,
          key,
          wanted,
        })),
      );
    });
  // A text may contain a value by chance. Only a probe shows that it comes from the variable.
  return [...Map.groupBy(suspects, ({ name }) => name)].flatMap(([name, uses], index) => {
    const probed = index < probesMax ? probe(group, name, context) : undefined;
    return uses
      .filter(
        ({ service, key, wanted }) =>
          !probed || wantedTexts(stack, probed, service).get(key) !== wanted,
      )
      .map(({ service }) => [name, service] as const);
  });
}

// The variables that `wanted` has, as the whole text or as a part, and that `running` lacks.
function lostNames(
  entries: readonly (readonly [string, string])[],
  wanted: string,
  running: string,
): string[] {
  if (wanted === running) return [];
  return entries.flatMap(([name, value]) =>
    (value !== "" && value === wanted) || count(running, value) < count(wanted, value) ? name : [],
  );
}

/** How often `text` has `value` as a whole word. */
function count(text: string, value: string): number {
  if (value === "") return 0;
  return (
    text.match(new RegExp(`(?<![a-z\\d])${RegExp.escape(value)}(?![a-z\\d])`, "g"))?.length ?? 0
  );
}

// Undefined if a field rejects the dummy value.
function probe({ inputs }: InputGroup, name: string, context: UpContext): StackModel | undefined {
  try {
    return replay(withProbeValues(inputs, [name]), context).model;
  } catch (error) {
    if (isClusterError(error, "INVALID_ARGUMENT")) return undefined;
    throw error;
  }
}

function wantedTexts(stack: string, model: StackModel, fullName: string): Texts {
  const service = model.services.find(({ name }) => scopedName(stack, name) === fullName);
  const { environment = {}, image = "", entrypoint = [], command = [] } = service?.fields ?? {};
  return textsOf(Object.entries(environment), service?.build ? "" : image, [
    ...entrypoint,
    ...command,
  ]);
}

function runningTexts({ TaskTemplate }: ServiceSpecJson, wantedImage: string): Texts {
  const { Env = [], Image = "", Command = [], Args = [] } = TaskTemplate.ContainerSpec ?? {};
  const environment = Env.map(
    (text) => [text.replace(/=.*/s, ""), text.replace(/[^=]*=?/, "")] as const,
  );
  // A deploy adds a digest, and may spell the name differently.
  const image = isSameReference(Image.replace(/@.*/, ""), wantedImage) ? wantedImage : Image;
  return textsOf(environment, image, [...Command, ...Args]);
}

function textsOf(
  environment: readonly (readonly [string, string | null])[],
  image: string,
  words: readonly string[],
): Texts {
  return new Map([
    ...environment.map(([name, value]) => [`=${name}`, unescapeBraces(value ?? "")] as const),
    ["image", image],
    ["command", words.join(" ")],
  ]);
}
