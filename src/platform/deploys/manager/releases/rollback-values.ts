import { filesTargetOf } from "../../../../api/syntax/project-files/marks.ts";
import { buildFilesName } from "../../../../api/syntax/project-files/path-names.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { withFileIds } from "../../../../manager/common/file-references.ts";
import {
  changesSince,
  keptInputs,
  todaysValues,
  withRemovedValues,
  withValuesOf,
} from "../../../../manager/kept-values/kept-inputs.ts";
import {
  returningNames,
  withContainer,
  withTodaysSecrets,
  withTodaysValues,
} from "../../../../manager/kept-values/kept-spec.ts";
import {
  type KeptValues,
  keptConfig,
  keptValuesOf,
} from "../../../../manager/kept-values/kept-text.ts";
import { keptNotes, type ValueNames } from "../../../../manager/kept-values/notes.ts";
import {
  allValuesOf,
  noValues,
  type ValueChange,
  type ValueSources,
} from "../../../../manager/kept-values/value-changes.ts";
import { mayHaveConverted } from "../../../../manager/orchestrator/revisions/has-served.ts";
import { isDatabase } from "../../../../model/database.ts";
import { specName } from "../../../../model/object-name.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import { allowsAnyImage } from "../../../../model/specs/served-images.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withClientOverrides } from "./client-overrides.ts";
import type { Content, FileContent } from "./content.ts";
import { manualChangesSinceDeploy } from "./manual-changes.ts";

export interface KeptContent {
  readonly content: Content;
  readonly kept: ValueNames;
  readonly returning: ValueNames;
  /** The configs that keep a manual change. */
  readonly configs: readonly string[];
  readonly values: KeptValues;
}

/** Whether a rollback keeps today's values, restores the earlier ones, or keeps them unless nothing else differs. */
export function valuesModeOf({ rollbackOptions, origin }: CreateReleaseRequest): string {
  const { values, retainsChanges, retainedSecrets = [] } = rollbackOptions ?? {};
  // The previous release's client names no mode, and sends these only if its user has chosen to keep something.
  return (
    values || (retainsChanges || retainedSecrets.length > 0 || origin?.inputs ? "keep" : "auto")
  );
}

/** The contents of a rollback, from those of the `earlier` release and what the request sends and asks for. */
export function rollbackContentOf(
  view: StoreView,
  request: CreateReleaseRequest,
  earlier: Content,
  releases: readonly Release[],
): { readonly content: Content; readonly warnings: string[] } {
  const { stack, origin } = request;
  if (valuesModeOf(request) === "restore")
    return {
      content: withRestoredStore(view, request, withClientOverrides(earlier, request)),
      warnings: [],
    };
  const { kept, returning, configs } = withTodaysContent(view, request, earlier, releases);
  // The client computes a secret from its variable, which may be older than the secret's last update.
  const secrets = request.secrets.filter((spec) => !kept.secrets.includes(specName(spec)));
  const sent = withClientOverrides(earlier, { ...request, secrets });
  const { content } = withTodaysContent(
    view,
    request,
    { ...sent, origin: earlier.origin },
    releases,
  );
  const { today, imageVariables } = valuesToKeep(view, request, earlier);
  const complete = origin?.inputs ? { ...content, origin: sent.origin } : content;
  return {
    content: imageVariables.length > 0 ? storing(complete, imageVariables, today) : complete,
    warnings: [
      ...keptNotes(kept, returning, `skep rollback ${stack} --to ${earlier.rollbackTo}`),
      ...imageVariables.map(
        (name) => `the stored ${name} goes back too, because it selects an image`,
      ),
      ...configs.map((name) => `the rollback keeps config ${name}, which was changed by hand`),
    ],
  };
}

/** Gives the contents of an earlier release today's secrets and stored values, and the configs changed by hand. */
export function withTodaysContent(
  view: StoreView,
  request: CreateReleaseRequest,
  earlier: Content,
  releases: readonly Release[],
): KeptContent {
  const { stack } = request;
  const { origin } = earlier;
  const inputs = origin?.inputs ?? noValues;
  const { today } = valuesToKeep(view, request, earlier);
  const values = keptValuesOf(changesSince(inputs, today), inputs, today);
  const { sources, removed } = withRemovedValues(view, stack, inputs, today);
  const newest = keptValuesOf(changesSince(inputs, sources), inputs, sources);
  const kept = { secrets: [] as string[], variables: [] as string[] };
  const returning = { secrets: [] as string[], variables: [] as string[] };
  const note = (names: readonly string[]) => {
    for (const name of names) (removed.includes(name) ? returning : kept).variables.push(name);
  };
  const configs: string[] = [];
  const edited = manualChangesSinceDeploy(releases).filter(({ kind }) => kind === "config");
  const code = codeSecretsOf(stack, earlier);
  const files = earlier.files.map((file): FileContent => {
    const { table, name } = file;
    const current = view.byName(table, name);
    if (!("id" in file) || (table === "secret" && code.has(name))) return file;
    if (table === "config" && !(current && edited.some((change) => change.name === name))) {
      const spec = view.get(table, file.id)?.spec;
      if (!spec) return file;
      const { text, names } = keptConfig(spec.data, current?.spec?.data, newest);
      if (names.length === 0) return file;
      note(names);
      return { table, name, spec: { ...spec, data: Buffer.from(text) } };
    }
    if (current === undefined && view.get(table, file.id)) returning.secrets.push(name);
    if (current === undefined || current.id === file.id) return file;
    (table === "secret" ? kept.secrets : configs).push(name);
    return { table, name, id: current.id };
  });
  const services = earlier.services.map((step) => {
    if (step.spec === null) return step;
    const running = view.byName("service", step.name)?.spec;
    const secrets = withTodaysSecrets(view, withSuccessors(step.spec, running, kept), running);
    const { spec, names } = withTodaysValues(secrets.spec, running, newest, true);
    kept.secrets.push(...secrets.names);
    note(names);
    returning.variables.push(...returningNames(spec, running, values));
    // A reference without an id gets the release's version.
    const isReplaced = (name: string) =>
      configs.includes(name) || files.some((file) => file.name === name && "spec" in file);
    return {
      ...step,
      spec: withFileIds(spec, "config", ([id, name]) => (isReplaced(name) ? "" : id)),
    };
  });
  const content = {
    ...earlier,
    origin: origin?.inputs ? { ...origin, inputs: keptInputs(origin.inputs, sources) } : origin,
    services,
    files,
  };
  return { content, kept, returning, configs, values };
}

// Makes a rollback write the earlier release's variables to the store once it has succeeded, so that they last.
function withRestoredStore(
  view: StoreView,
  request: CreateReleaseRequest,
  earlier: Content,
): Content {
  const { stack } = request;
  const inputs = earlier.origin?.inputs;
  if (!inputs) return earlier;
  const today = todaysValues(view, stack);
  const applied = releasesOf(view, stack).find(hasSucceeded)?.origin?.inputs ?? noValues;
  const undone = changesSince(inputs, applied).map(({ name }) => name);
  // A value that no release has applied yet is not part of what the rollback undoes.
  const pending = changesSince(applied, today).flatMap(({ name, value }) =>
    value === undefined || undone.includes(name) ? [] : name,
  );
  const staying = [...pending, ...valuesToKeep(view, request, earlier).keptImageVariables];
  const changed = Object.keys({ ...applied.stored, ...inputs.stored }).filter(
    (name) => today.stored[name] !== inputs.stored[name] && !staying.includes(name),
  );
  return storing(earlier, changed, withValuesOf(inputs, today, staying));
}

// Makes a release store these files, and its own single values of the `changed` variables.
function storing(content: Content, changed: string[], { imports }: ValueSources): Content {
  const { origin } = content;
  if (!origin?.inputs) return content;
  const nextImports = { files: imports?.files ?? [], marks: imports?.marks ?? {}, replaced: [] };
  return { ...content, origin: { ...origin, inputs: { ...origin.inputs, changed, nextImports } } };
}

// A stored variable that selects an image is code. It goes back in the store too, or the next deploy would bring the
// image again. That of a database or of another kept image does not, or the next deploy would be a downgrade.
function valuesToKeep(
  view: StoreView,
  { stack, rollbackOptions }: CreateReleaseRequest,
  { origin, services }: Content,
) {
  const [inputs, today] = [origin?.inputs ?? noValues, todaysValues(view, stack)];
  const { changes, refersTo } = keptValuesOf(changesSince(inputs, today), inputs, today);
  const wasStored = allValuesOf({ ...inputs, files: [] }).map(([name]) => name);
  const imageOf = (spec: ServiceSpec | null) => spec?.task?.container?.image ?? "";
  const selectedBy = ({ earlier, value }: ValueChange) =>
    services.flatMap(({ name, spec }) => {
      const service = view.byName("service", name);
      const running = service?.spec ?? null;
      const [from, to] = [imageOf(spec), imageOf(running)];
      const isSelected =
        earlier && value && from !== to && from.includes(earlier) && to.includes(value);
      if (!isSelected || !service || !spec || !running) return [];
      const isKept =
        !rollbackOptions?.allowsDowngrade &&
        !allowsAnyImage(running) &&
        mayHaveConverted(service, spec, running);
      return { isKept: isKept || isDatabase(running) };
    });
  const keptImageVariables = changes.flatMap((change) =>
    selectedBy(change).some(({ isKept }) => isKept) ? change.name : [],
  );
  const imageVariables = changes
    .filter((change) => refersTo(change.name, "image") && selectedBy(change).length > 0)
    .map(({ name }) => name)
    .filter((name) => wasStored.includes(name) && !Object.hasOwn(inputs.shell, name))
    .filter((name) => !keptImageVariables.includes(name));
  return { today: withValuesOf(today, inputs, imageVariables), imageVariables, keptImageVariables };
}

// The secrets that carry the project's files.
function codeSecretsOf(stack: string, { services }: Content): Set<string> {
  const mounted = services
    .flatMap(({ spec }) => spec?.task?.container?.secrets ?? [])
    .flatMap(({ file, secretName }) => (filesTargetOf(file?.name) ? secretName : []));
  return new Set([buildFilesName(stack), ...mounted]);
}

// Swarm's way to rotate a secret is to mount another one at the same target.
function withSuccessors(
  spec: ServiceSpec,
  running: ServiceSpec | null | undefined,
  kept: { readonly secrets: string[] },
): ServiceSpec {
  return withContainer(spec, ({ secrets }) => ({
    secrets: secrets.map((reference) => {
      const target = reference.file?.name;
      const successor = running?.task?.container?.secrets.find(({ file }) => file?.name === target);
      if (!successor || successor.secretName === reference.secretName || filesTargetOf(target))
        return reference;
      kept.secrets.push(successor.secretName);
      return { ...reference, secretId: successor.secretId, secretName: successor.secretName };
    }),
  }));
}
