import type { Release } from "../../../gen/skep/Release.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { hasSucceeded, releasesOf, stackOfSpec } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { hasContainerOf, lastTasksOf } from "./last-run.ts";

/**
 * Whether a run-once service last ran in another version of the project than the stack has now, as after a rollback or
 * a failed deploy. A version is what one deploy brought, whatever `skep env` has changed since.
 */
export function ranOtherVersion(view: StoreView, service: Service): boolean {
  const releases = releasesOf(view, stackOfSpec(service.spec));
  const current = deployOf(releases, releases.find(hasSucceeded));
  const sameVersion = releases
    .filter((release) => current !== undefined && deployOf(releases, release) === current)
    .flatMap(({ steps }) => steps.find(({ serviceId }) => serviceId === service.id)?.spec ?? []);
  return lastTasksOf(view, service).some(
    (task) => ![service.spec, ...sameVersion].some((spec) => hasContainerOf(task, spec)),
  );
}

// The number of the deploy from which a release stems through rollbacks and variable changes. `releases` are sorted
// newest first, and each refers only to older ones.
function deployOf(releases: readonly Release[], release: Release | undefined): number | undefined {
  let number = release?.number;
  for (const { number: candidate, rollbackTo, origin } of releases)
    if (candidate === number) number = rollbackTo || origin?.inputs?.basedOn || number;
  return number;
}
