import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import { isAccepted } from "../../../../model/guard-answers.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { keepProtections } from "../../../sites/manager/routes/protections/keep-protections.ts";
import type { Content } from "./content.ts";
import { keepClosed } from "./keep-closed.ts";
import { otherServices } from "./plan-steps.ts";

/** Adjusts a rollback so that sites keep their protections and nothing closed is reopened, with a warning for each. */
export function withSiteProtections(
  view: StoreView,
  content: Content,
  request: CreateReleaseRequest,
  releases: readonly Release[],
): { readonly content: Content; readonly warnings: string[] } {
  if (!request.isRollback) return { content, warnings: [] };
  const { removals } = otherServices(view, request, content, releases);
  const restored = new Map(
    [...content.services, ...removals]
      .filter(({ name }) => !request.keptServices.includes(name))
      .map(({ name, spec }) => [name, spec]),
  );
  const isAnswered = (name: string) => isAccepted(request, name);
  const { specs, warnings } = keepProtections(view, restored, isAnswered);
  const services = content.services.map((step) => {
    const spec = specs.get(step.name);
    if (!spec) return step;
    const closed = keepClosed(view, spec, isAnswered);
    warnings.push(...closed.warnings);
    return { ...step, spec: closed.spec };
  });
  return { content: { ...content, services }, warnings };
}

/** Whether the release leaves everything that runs as it is. */
export function leavesStackAlone({ steps, files, networks }: Release): boolean {
  return (
    steps.every(({ action }) => action === "STEP_KEEP" || action === "STEP_RECORD") &&
    files.every(({ outcome }) => outcome === "unchanged") &&
    !networks.some(({ isNew, getsEncrypted }) => isNew || getsEncrypted)
  );
}
