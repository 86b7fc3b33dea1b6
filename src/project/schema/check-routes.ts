import {
  isRouteHost,
  routeNameIn,
  routeOptionNames,
  routeTexts,
} from "../../api/syntax/routes/route-text.ts";
import { routesIn, routesLabel } from "../../api/syntax/service-labels.ts";
import { child, isNull } from "../load/tree.ts";
import type { Problems } from "../problems.ts";
import { isRoute, routeMistakes } from "./decode-routes.ts";
import { locationOf, type ProjectService } from "./project.ts";

/** Reports each route or route option that is written in the file, but would be missing from the service's spec. */
export function checkRoutes(service: ProjectService, problems: Problems): void {
  const { fields } = service;
  const declared = [...(fields.routes ?? []), ...(fields["x-routes"] ?? [])];
  const labelled = routeTexts(routesIn(fields.deploy?.labels));
  checkExtensionRoutes(service, declared.length + labelled.length > 0, problems);
  // A declared route replaces the label's route of the same name.
  const declaredByName = new Map(declared.map((text) => [routeNameIn(text), text]));
  for (const text of labelled) {
    const replacement = declaredByName.get(routeNameIn(text));
    if (replacement === undefined) continue;
    const lost = optionsIn(text).find((option) => !optionsIn(replacement).includes(option));
    if (lost === undefined) continue;
    problems.drop({
      location: locationOf(service, "deploy", "labels", routesLabel),
      message: `services.${service.name}: the route "${replacement}" replaces "${text}" of the label ${routesLabel}, and lacks ${lost}; remove one of them`,
    });
  }
}

// Other tools use the key `x-routes` too. It can be theirs only if the service has no route, and none was attempted.
function checkExtensionRoutes(
  { name, tree }: ProjectService,
  hasRoutes: boolean,
  problems: Problems,
): void {
  const written = child(tree, "x-routes");
  if (written === undefined || isNull(written)) return;
  const path = `services.${name}.x-routes`;
  const mistakes = routeMistakes(written, path);
  const isForSkep = hasRoutes || mistakes.some(({ text = "" }) => isAttemptedRoute(text));
  for (const { location, message, text } of mistakes) {
    // An optional route such as "${EXTRA_ROUTE:-}" leaves an empty entry, in which nothing is written.
    const isEmptyEntry = text === "" && written.kind === "list";
    if (isForSkep && !isEmptyEntry) {
      problems.drop({ location, message });
      continue;
    }
    problems.warn(
      location,
      `${isForSkep ? "an entry" : "the key x-routes"} is ignored: ${message}`,
    );
    if (isForSkep) continue;
    problems.drop({
      location,
      message: `${message}; correct it, or the service loses its routes; to remove them, write x-routes: []`,
      harmlessFor: { service: name, test: (running) => !routesIn(running?.Labels) },
    });
  }
}

// Whether the text begins with a valid route, or has a host name and one of Skep's options.
function isAttemptedRoute(text: string): boolean {
  const [target = ""] = text.split(",");
  const hasOption = optionsIn(text).some((option) =>
    routeOptionNames.includes(option.replace(/=.*/s, "").toLowerCase()),
  );
  return isRoute(target) || (hasOption && isRouteHost(target.replace(/[/:].*/s, "")));
}

function optionsIn(text: string): string[] {
  const [, ...options] = text.split(",");
  return options.map((option) => option.trim());
}
