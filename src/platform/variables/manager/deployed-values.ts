import { routesIn } from "../../../api/syntax/service-labels.ts";
import { parseDotenv } from "../../../api/syntax/variables/dotenv.ts";
import type { HiddenValues } from "../../../gen/skep/HiddenValues.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { revisionsWithSpecs } from "../../../model/specs/revisions.ts";
import type { StoreView } from "../../../store/store-view.ts";

/** What one stack has had, as far as the store remembers. */
interface Deployed {
  readonly releases: Release[];
  readonly specs: ServiceSpec[];
}

/**
 * Adds the values from env files, shells and specs to each stack's stored values. The stack "" has the services outside
 * all stacks.
 */
export function withDeployedValues(
  view: StoreView,
  stored: readonly HiddenValues[],
): HiddenValues[] {
  const byStack = new Map<string, Deployed>();
  const deployedOf = (stack: string): Deployed => {
    const deployed = byStack.get(stack) ?? { releases: [], specs: [] };
    byStack.set(stack, deployed);
    return deployed;
  };
  for (const { stack } of stored) deployedOf(stack);
  for (const service of view.all("service"))
    deployedOf(stackOfSpec(service.spec)).specs.push(
      ...revisionsWithSpecs(service).flatMap(({ spec }) => spec ?? []),
    );
  for (const release of view.all("release")) {
    const { releases, specs } = deployedOf(release.stack);
    releases.push(release);
    specs.push(...release.steps.flatMap(({ spec }) => spec ?? []));
  }
  const storedValues = new Map(stored.map(({ stack, values }) => [stack, values]));
  return [...byStack].map(([stack, { releases, specs }]) => {
    const names = textsOf(specs, (spec) => [specName(spec), routesIn(spec.annotations?.labels)]);
    const shown = [...names, ...textsOf(specs, shownTextsOf)];
    const inputValues = withoutPartsOf(names, releases.flatMap(inputValuesOf));
    return {
      stack,
      names: [],
      values: [...new Set([...(storedValues.get(stack) ?? []), ...inputValues])],
      specValues: withoutPartsOf(shown, textsOf(specs, specValuesOf)),
    };
  });
}

// A value that the compose file or the commit spells out, such as an image's name or tag, is no secret where it is a name.
function inputValuesOf({ origin }: Release): string[] {
  if (!origin?.inputs) return [];
  const groups = [origin.inputs, ...(origin.inputs.earlier?.groups ?? [])];
  const files = groups.flatMap((group) => group.files);
  const values = [
    ...groups.flatMap(({ shell }) => Object.values(shell)),
    ...files
      .filter(({ kind }) => kind === "env" || kind.startsWith("dotenv"))
      .flatMap(({ text }) => parseDotenv(text, () => undefined).assignments)
      .flatMap(({ value }) => value ?? []),
  ];
  const composeTexts = files.flatMap(({ kind, text }) => (kind === "compose" ? text : []));
  return withoutPartsOf([origin.gitCommit, ...composeTexts], values);
}

function specValuesOf({ task }: ServiceSpec): string[] {
  const { env = [], mounts = [] } = task?.container ?? {};
  const options = [task?.logDriver?.options, ...mounts.map(({ volume }) => volume?.driverOptions)];
  return [
    ...env.map((text) => text.replace(/^[^=]*=?/, "")),
    ...options.flatMap((values) => Object.values(values ?? {})),
  ];
}

function shownTextsOf({ task }: ServiceSpec): string[] {
  const { image = "", mounts = [] } = task?.container ?? {};
  return [image, ...mounts.flatMap(({ source, target }) => [source, target])];
}

function textsOf(
  specs: readonly ServiceSpec[],
  read: (spec: ServiceSpec) => (string | undefined)[],
): string[] {
  return [...new Set(specs.flatMap(read))].flatMap((text) => text ?? []);
}

function withoutPartsOf(texts: readonly string[], values: readonly string[]): string[] {
  const joined = texts.join("\0");
  return [...new Set(values)].filter((value) => !joined.includes(value));
}
