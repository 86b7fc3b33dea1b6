import { must } from "../../../../base/assert.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { GuardFinding } from "../../../../gen/skep/GuardFinding.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { judgeFindings } from "../../../../manager/control/guarded-update.ts";
import { withoutRemoved } from "../../../../manager/kept-values/kept-spec.ts";
import type { KeptValues } from "../../../../manager/kept-values/kept-text.ts";
import { restoreFinding, valuesText } from "../../../../manager/kept-values/notes.ts";
import { noValues, valueChanges } from "../../../../manager/kept-values/value-changes.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { type AcceptContext, acceptRelease } from "./accept.ts";
import { contentOf } from "./content.ts";
import { valuesModeOf, withTodaysContent } from "./rollback-values.ts";

const limitKeys = ["memory", "cpus", "mem_limit", "mem_reservation"];

/**
 * Accepts a rollback. If it cannot do its work with today's values, it restores the earlier ones instead, and throws
 * unless the request answers that `finding`. A dry run only returns the finding.
 */
export function acceptRollback(
  tx: Transaction,
  request: CreateReleaseRequest,
  context: AcceptContext,
): ReturnType<typeof acceptRelease> & { readonly finding?: GuardFinding } {
  const finding = findingOf(tx, request, context);
  if (finding === undefined) return acceptRelease(tx, request, context);
  // Turning the guard off is no answer, because the previous release's client does that in every script.
  if (!request.isDryRun)
    judgeFindings([finding], { ...request, guard: "GUARD_WARN", rollback: true });
  return { ...acceptRelease(tx, restoring(request), context), finding };
}

function findingOf(
  view: StoreView,
  request: CreateReleaseRequest,
  context: AcceptContext,
): GuardFinding | undefined {
  const [{ stack }, mode] = [request, valuesModeOf(request)];
  if (mode === "restore") return undefined;
  const plan = (planned: CreateReleaseRequest) =>
    acceptRelease(context.begin(), { ...planned, basis: "" }, context);
  const trial = plan(request);
  // An empty `basis` means that an earlier attempt of the request has created its release.
  if (trial.basis === "") return undefined;
  const releases = releasesOf(view, stack);
  const earlier = contentOf(request, releases);
  const { kept, values } = withTodaysContent(view, request, earlier, releases);
  const steps = trial.isUnchanged ? [] : must(trial.release, "the release").steps;
  // A client that sends the compose text has evaluated it with today's values.
  const unkept = request.origin?.compose ? [] : steps.flatMap((step) => unkeptIn(step, values));
  const finding = (text: string, advice: string) =>
    restoreFinding(stack, { stack, service: "", text, advice });
  const [current, previous] = releases.filter(hasSucceeded);
  const isOnlyValues =
    mode === "auto" &&
    current !== undefined &&
    changedValues(current, previous) &&
    (unkept.length > 0 || changesNothing(trial, (spec) => withoutRemoved(spec, values))) &&
    !changesNothing(plan(restoring(request)), (spec) => spec);
  if (unkept.length > 0) {
    const text = `release ${earlier.rollbackTo} of stack ${stack} cannot get today's ${valuesText({ secrets: [], variables: unkept })} here`;
    const advice = `run "skep rollback ${stack} --to ${earlier.rollbackTo}", or deploy its commit from a checkout`;
    if (mode === "auto")
      return finding(`${text}, so the rollback restores all earlier values`, advice);
    if (!request.isDryRun) throw failedPrecondition(`${text}; ${advice}`);
  }
  if (!isOnlyValues || unkept.length > 0) return undefined;
  const names = valuesText({ ...kept, variables: values.changes.map(({ name }) => name) });
  return finding(
    `release ${current.number} of stack ${stack} changed only values, so the rollback restores the earlier ${names}`,
    `to keep them and undo a deploy, choose a release for --to from "skep stack history ${stack}"`,
  );
}

// The specs in the request have today's values, so they are dropped.
function restoring(request: CreateReleaseRequest): CreateReleaseRequest {
  const { origin, rollbackOptions } = request;
  return {
    ...request,
    origin: origin && { ...origin, inputs: null },
    services: [],
    networks: [],
    secrets: [],
    configs: [],
    rollbackOptions: {
      allowsDowngrade: rollbackOptions?.allowsDowngrade ?? false,
      retainedSecrets: [],
      retainedConfigs: [],
      retainsChanges: false,
      values: "restore",
    },
  };
}

// A rollback that has kept the values has changed none, so repeating it never asks to restore them.
function changedValues(release: Release, previous: Release | undefined): boolean {
  const inputs = release.origin?.inputs;
  if (release.files.some(({ table, outcome }) => table === "secret" && outcome !== "unchanged"))
    return release.rollbackTo === 0 || Boolean(inputs?.nextImports);
  if (release.rollbackTo > 0 && !inputs?.nextImports) return false;
  return valueChanges(previous?.origin?.inputs ?? noValues, inputs ?? noValues).length > 0;
}

function changesNothing(
  { isUnchanged, release }: Pick<ReturnType<typeof acceptRelease>, "isUnchanged" | "release">,
  compared: (spec: ServiceSpec) => ServiceSpec,
): boolean {
  const { steps, files } = must(release, "the release");
  const keepsSpecs = steps.every(
    ({ action, spec, before }) =>
      action === "STEP_KEEP" ||
      (spec && before && sameServiceSpec(compared(spec), compared(before))),
  );
  return isUnchanged || (keepsSpecs && files.every(({ outcome }) => outcome === "unchanged"));
}

// The variables whose values the step would take out of a setting that only the compose files' reader can compute.
function unkeptIn(
  { spec, before }: Release["steps"][number],
  { changes, refersTo }: KeptValues,
): string[] {
  if (!spec || !before) return [];
  const [restored, running] = [computedSettingsOf(spec), computedSettingsOf(before)];
  const limitsDiffer = restored[0] !== running[0];
  return changes.flatMap(({ name, value }) => {
    if (!value || !refersTo(name, "")) return [];
    const isLost = running.some(
      (text, at) => hasWord(text, value) && !hasWord(restored[at] ?? "", value),
    );
    return isLost || (limitsDiffer && limitKeys.some((key) => refersTo(name, key))) ? name : [];
  });
}

function computedSettingsOf({ task, replicated, endpoint }: ServiceSpec): string[] {
  const { dns, mounts = [] } = task?.container ?? {};
  const ports = endpoint?.ports.map(({ publishedPort, hostIp }) => [publishedPort, hostIp]);
  const storages = mounts.map(({ source, volume }) => [source, volume?.driverOptions]);
  const constraints = task?.placement?.constraints;
  return [task?.resources, replicated, ports, storages, constraints, dns].map((setting) =>
    JSON.stringify(setting ?? null),
  );
}

function hasWord(text: string, word: string): boolean {
  const parts = text.split(word);
  return parts.some(
    (part, at) => at > 0 && !/[a-z\d]/i.test(`${parts[at - 1]?.slice(-1)}${part.slice(0, 1)}`),
  );
}
