import type { Revision } from "../../gen/skep/Revision.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { releaseId, stackOfSpec } from "../../model/releases.ts";
import { revisionHistoryOf, revisionsWithSpecs } from "../../model/specs/revisions.ts";
import { sameRevision } from "../../model/specs/same-specs.ts";
import { filesOf, withFileIds } from "../common/file-references.ts";
import type { ValuesView } from "./kept-inputs.ts";
import { changesSince, todaysValues, withRemovedValues, withValuesOf } from "./kept-inputs.ts";
import { withTodaysSecrets, withTodaysValues } from "./kept-spec.ts";
import { type KeptValues, keptConfig, keptValuesOf } from "./kept-text.ts";
import { noValues } from "./value-changes.ts";

export interface KeptRevision {
  readonly spec: ServiceSpec;
  readonly secrets: readonly string[];
  readonly variables: readonly string[];
  readonly values: KeptValues;
}

/** Gives `earlier`, the spec of the revision `number`, the stored values and the secrets that `running` has. */
export function keptRevision(
  view: ValuesView,
  service: Service,
  earlier: ServiceSpec,
  number: number,
  running = service.spec,
): KeptRevision {
  const stack = stackOfSpec(earlier);
  // Without the release, every stored value counts as new, and only the running spec shows where it belongs.
  const inputs = releaseOfRevision(view, service, number)?.origin?.inputs ?? noValues;
  const today = todaysValues(view, stack);
  const { sources, removed } = withRemovedValues(view, stack, inputs, today);
  const newest = keptValuesOf(changesSince(inputs, sources), inputs, sources);
  const secrets = withTodaysSecrets(view, earlier, running);
  const { spec, names } = withTodaysValues(secrets.spec, service.spec, newest);
  // A single service cannot make a new version of a config, so one that holds a replaced value stays as it is.
  const withConfigs = withFileIds(spec, "config", ([id, name]) => {
    const [usedId = id] = filesOf(running?.task, "config").find(([, used]) => used === name) ?? [];
    const [data, usedData] = [id, usedId].map((version) => view.get("config", version)?.spec?.data);
    const replaced = data && usedId !== id ? keptConfig(data, usedData, newest).names : [];
    names.push(...replaced);
    return replaced.length > 0 ? usedId : id;
  });
  return {
    spec: names.length > 0 ? withConfigs : spec,
    secrets: secrets.names,
    variables: names.filter((name) => !removed.includes(name)),
    values: keptValuesOf(
      changesSince(withValuesOf(inputs, sources, removed), today),
      inputs,
      today,
    ),
  };
}

/**
 * The spec that the automatic rollback of a failed update restores in place of `target`. It reverses a rotation only if
 * that is the failed update. The values of a failed release never reach the store, so they go back too.
 */
export function specAfterFailure(
  view: ValuesView,
  service: Service,
  target: ServiceSpec,
): ServiceSpec {
  const revisions = revisionsWithSpecs(service);
  const [before = null, failed = null] = revisions.slice(-2).map(({ spec }) => spec);
  // The rotation has come in the middle of another update, which is the one to undo.
  const isBystander = differOnlyInSecrets(before, failed) && !differOnlyInSecrets(before, target);
  const { number = 0 } = revisions.findLast(({ spec }) => sameRevision(spec, target)) ?? {};
  return keptRevision(view, service, target, number, isBystander ? failed : before).spec;
}

// The release whose values a revision has. The revision that undoes a failed release carries that release's number,
// but has the values from before it.
function releaseOfRevision(view: ValuesView, service: Service, number: number) {
  const releaseOf = ({ release }: Revision) =>
    view.get("release", releaseId(stackOfSpec(service.spec), release));
  const revision = revisionHistoryOf(service).revisions.findLast(
    (one) =>
      one.number <= number &&
      one.release > 0 &&
      (!releaseOf(one)?.failure || (one.number === number && one.restores === 0)),
  );
  return revision && releaseOf(revision);
}

function differOnlyInSecrets(a: ServiceSpec | null, b: ServiceSpec | null): boolean {
  const withoutVersions = (spec: ServiceSpec | null) =>
    spec && withFileIds(spec, "secret", () => "");
  return sameRevision(withoutVersions(a), withoutVersions(b));
}
