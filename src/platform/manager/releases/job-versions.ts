import { filesTargetOf } from "../../../api/syntax/project-files/marks.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../../gen/skep/TaskSpec.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { hasSucceeded, releasesOf, stackOfSpec } from "../../../model/releases.ts";
import { sameContainer } from "../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isAtRest, lastTasksOf } from "./last-run.ts";

/**
 * Whether `skep env` must give a service the spec `next` without running it, because that would repeat the migration of
 * a version that the stack has been rolled back to.
 */
export function mustHoldRun(
  view: StoreView,
  service: Service,
  next: ServiceSpec,
  isOneShot: boolean,
): boolean {
  const isRestarted = restartPolicyOf(service.spec?.task ?? null).condition === "RESTART_ANY";
  if (!isOneShot && (isRestarted || !isAtRest(view, service))) return false;
  const releases = releasesOf(view, stackOfSpec(service.spec));
  return lastTasksOf(view, service).some(({ spec: lastRun }) =>
    isOtherVersion(withoutFailedChange(lastRun, service, releases), service.spec, next),
  );
}

/** Whether a job's next spec differs from its last run in more than the change from `current` to `next` replaces. */
export function isOtherVersion(
  lastRun: TaskSpec | null,
  current: ServiceSpec | null,
  next: ServiceSpec,
): boolean {
  const [ran, from, to] = [lastRun?.container, current?.task?.container, next.task?.container];
  if (!lastRun || !ran || !from || !to) return false;
  const nameOf = (entry: string) => entry.replace(/=.*/s, "");
  const differing = (a: readonly string[], b: readonly string[]) =>
    [...a, ...b].filter((entry) => a.includes(entry) !== b.includes(entry)).map(nameOf);
  const replaced = new Set(differing(from.env, to.env));
  const container = {
    ...ran,
    env: differing(ran.env, from.env).every((name) => replaced.has(name)) ? from.env : ran.env,
    image: from.image === to.image ? ran.image : from.image,
  };
  return !sameProgram({ ...lastRun, container }, current?.task ?? null);
}

// A run for a `skep env` release that has failed since the last successful one differs only in the values that were
// undone. Of those, only the image is a version.
function withoutFailedChange(
  lastRun: TaskSpec | null,
  service: Service,
  releases: readonly Release[],
): TaskSpec | null {
  const currentNumber = releases.find(hasSucceeded)?.number ?? 0;
  const wasUndone = releases
    .filter(({ number, origin }) => number > currentNumber && origin?.inputs?.basedOn)
    .flatMap(({ steps }) => steps)
    .filter(({ serviceId, action }) => serviceId === service.id && action === "STEP_UPDATE")
    .some(({ spec }) => sameProgram(lastRun, spec?.task ?? null));
  const current = service.spec?.task;
  if (!wasUndone || !current?.container) return lastRun;
  return {
    ...current,
    container: { ...current.container, image: lastRun?.container?.image ?? "" },
  };
}

// Configs and the project's mounted files may be the migration's scripts. The version of an ordinary secret is ignored.
function sameProgram(a: TaskSpec | null, b: TaskSpec | null): boolean {
  const withoutSecretIds = (task: TaskSpec | null) => {
    if (!task?.container) return task;
    const secrets = task.container.secrets.map((secret) =>
      filesTargetOf(secret.file?.name) ? secret : { ...secret, secretId: "" },
    );
    return { ...task, container: { ...task.container, secrets } };
  };
  return sameContainer(withoutSecretIds(a), withoutSecretIds(b));
}
