import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { withImageFacts } from "../../../../model/database.ts";
import { classifiedInCluster } from "../../../../model/managed/accepted-spec.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { Content } from "./content.ts";

/** Classifies the specs of a release. `restored` are the steps of the release that a rollback restores. */
export function withClassifiedSpecs(
  view: StoreView,
  content: Content,
  restored: readonly ReleaseStep[],
): Content {
  const services = content.services.map((step) => {
    if (step.spec === null) return step;
    const earlier = restored.find(({ name }) => name === step.name)?.spec;
    const spec = step.buildKey === "" ? step.spec : withImageFacts(step.spec, { isBuilt: true });
    return { ...step, spec: classifiedInCluster(view, spec, earlier) };
  });
  return { ...content, services };
}
