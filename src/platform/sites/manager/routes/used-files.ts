import {
  fileOptions,
  type RouteFileKind,
  readLogins,
  readPage,
} from "../../../../api/syntax/routes/route-files.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { ConfigSpec } from "../../../../gen/skep/ConfigSpec.ts";
import {
  type DependentService,
  specToReturnTo,
} from "../../../../manager/orchestrator/needed-objects.ts";
import { invalid } from "../../../../model/common-checks.ts";
import { specName } from "../../../../model/object-name.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { filesOfRoutes, type RouteFile } from "../../model/route-options.ts";

// Routes refer to a secret or config by name and always use its current version, so changing a password restarts no
// task.

/** Explains why a route cannot use the secret or config. "" if it can. */
export function routeFileProblem(view: StoreView, { kind, name }: RouteFile): string {
  const spec = view.byName(kind, name)?.spec;
  if (spec) return contentProblem(kind, spec);
  return `${fileOptions[kind]}=${name}: there is no such ${kind}; create it, or define it under the top-level ${kind}s of the stack file`;
}

/** Throws INVALID_ARGUMENT if a route names the file, and could not use this new content. */
export function checkContentForRoutes(
  view: StoreView,
  kind: RouteFileKind,
  spec: ConfigSpec,
): void {
  const [user] = servicesRouting(view, { kind, name: specName(spec) });
  const problem = user && contentProblem(kind, spec);
  if (problem) throw invalid(`route of service ${user.service.spec?.annotations?.name}`, problem);
}

/**
 * The services with a route that uses the file, including in a spec that they may still roll back to. Scans all
 * services.
 */
export function servicesRouting(view: StoreView, file: RouteFile): DependentService[] {
  return [...view.all("service")].flatMap((service) => {
    const specs = service.pendingDelete ? [] : [service.spec, specToReturnTo(service)];
    const files = filesOfRoutes(specs.flatMap((spec) => routesOf(spec?.annotations?.labels)));
    return files.some((candidate) => isSameFile(candidate, file))
      ? { service, note: " (in a route)" }
      : [];
  });
}

export function isSameFile(a: RouteFile, b: RouteFile): boolean {
  return a.kind === b.kind && a.name.toLowerCase() === b.name.toLowerCase();
}

function contentProblem(
  kind: RouteFileKind,
  { annotations, data, templating }: ConfigSpec,
): string {
  const subject = `${kind} ${annotations?.name}`;
  if (templating?.name) return `${subject}: a route cannot use a template`;
  try {
    (kind === "secret" ? readLogins : readPage)(data, subject);
    return "";
  } catch (error) {
    return errorMessage(error);
  }
}
