import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import {
  withHeldImage,
  withKeptImage,
} from "../../../../manager/orchestrator/served-images/kept-image.ts";
import { isDatabase } from "../../../../model/database.ts";
import { specName } from "../../../../model/object-name.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import { shortImage } from "../../../../model/specs/served-images.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { shortNameOf } from "../../../storage/manager/handover/edit.ts";
import type { Content } from "./content.ts";
import { runsOnce } from "./evaluate-step.ts";

interface KeptImages {
  readonly content: Content;
  readonly warnings: string[];
  /** The services that a rollback leaves at their images. */
  readonly kept?: string[];
}

/** Adjusts a release so that data keeps the image that has served it, with a warning for each service. */
export function withKeptImages(
  view: StoreView,
  content: Content,
  request: CreateReleaseRequest,
  nowMs: number,
): KeptImages {
  return (request.isRollback ? withoutDowngrades : withoutUpgrades)(view, content, request, nowMs);
}

export function retainedImageText(spec: ServiceSpec | null): string {
  const [noun, image] = [isDatabase(spec) ? "database" : "service", spec?.task?.container?.image];
  const text = `${noun} ${specName(spec)} keeps the image ${shortImage(image)}, because the earlier one may not read its files`;
  return isDatabase(spec)
    ? text
    : `${text}; if all its versions can, deploy it with the label skep.database=false`;
}

function withoutDowngrades(
  view: StoreView,
  content: Content,
  { stack, rollbackTo: requestedNumber, rollbackOptions }: CreateReleaseRequest,
  nowMs: number,
): KeptImages {
  const warnings: string[] = [];
  if (rollbackOptions?.allowsDowngrade) return { content, warnings };
  const releases = releasesOf(view, stack).filter(hasSucceeded);
  const suggestedNumber = requestedNumber || oldestReleaseWith(content, releases)?.number;
  const services = content.services.map((step) => {
    // A rollback does not run these.
    const isScript = runsOnce(content.services, step) || content.completed.includes(step.name);
    if (!step.spec || (isScript && !isDatabase(step.spec))) return step;
    const spec = withKeptImage(view, view.byName("service", step.name), step.spec, nowMs);
    if (spec === step.spec) return step;
    warnings.push(
      `${retainedImageText(spec)}; \`skep rollback ${stack} --to ${suggestedNumber} --allow-downgrade\` restores the earlier image too`,
    );
    return { ...step, spec, buildKey: "" };
  });
  const kept = services.flatMap((step, at) => (step === content.services[at] ? [] : step.name));
  return { content: { ...content, services }, warnings, kept };
}

// The client keeps the images of existing databases. It cannot see what has served the data of a new one.
function withoutUpgrades(
  view: StoreView,
  content: Content,
  { upgradedServices }: CreateReleaseRequest,
  nowMs: number,
): KeptImages {
  const warnings: string[] = [];
  const services = content.services.map((step) => {
    const isChosen = step.buildKey !== "" || upgradedServices.includes(step.name);
    if (!step.spec || isChosen || view.byName("service", step.name)) return step;
    const command = `skep deploy ${shortNameOf(step.spec)}`;
    const held = withHeldImage(view, undefined, step.spec, nowMs, command);
    warnings.push(...held.warnings);
    return { ...step, spec: held.spec };
  });
  return { content: { ...content, services }, warnings };
}

/**
 * The oldest retained release with the content that a rollback restores. The deploy that first had the content may have
 * been pruned, but the rollback's own target always matches.
 */
function oldestReleaseWith(
  { rollbackTo: restoredDeploy }: Content,
  newestFirst: readonly Release[],
): Release | undefined {
  // A rollback release has the content of the deploy that it restored. For a deploy, `rollbackTo` is 0.
  const originalDeployOf = (release: Release) => release.rollbackTo || release.number;
  return newestFirst.findLast((release) => originalDeployOf(release) === restoredDeploy);
}
