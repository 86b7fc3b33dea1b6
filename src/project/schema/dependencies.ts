import { defined } from "../../base/defined.ts";
import { memoize } from "../../base/memoize.ts";
import type { Problems } from "../problems.ts";
import { locationOf, type Project, type ProjectService } from "./project.ts";

/** Another service that must be deployed first. */
export interface Dependency {
  readonly service: string;
  /** The state to wait for. Undefined (short syntax) sets only the order of deployment. */
  readonly condition?: "service_started" | "service_healthy" | "service_completed_successfully";
}

const namesOf = memoize(
  (services: Project["services"]) => new Set(services.map(({ name }) => name)),
);

/** The dependencies of a service that exist in the project. */
export function dependenciesOf(service: ProjectService, project: Project): readonly Dependency[] {
  const serviceNames = namesOf(project.services);
  return Object.entries(service.fields.depends_on ?? {}).flatMap(([name, { condition }]) =>
    serviceNames.has(name) ? [{ service: name, ...defined({ condition }) }] : [],
  );
}

/**
 * Sorts services after their dependencies, and otherwise by name. In a cycle, dependencies without a condition are
 * ignored.
 */
export function inDeployOrder(project: Project): readonly ProjectService[] {
  const remaining = [...project.services].sort((a, b) => (a.name < b.name ? -1 : 1));
  const ordered: ProjectService[] = [];
  const done = new Set<string>();
  for (;;) {
    const firstReady = (isRelevant: (dependency: Dependency) => boolean): number =>
      remaining.findIndex((service) =>
        dependenciesOf(service, project).every(
          (dependency) => done.has(dependency.service) || !isRelevant(dependency),
        ),
      );
    let index = firstReady(() => true);
    if (index < 0) index = firstReady(({ condition }) => condition !== undefined);
    // If still no service is ready, take the first. `checkDependencies` reports such a cycle.
    const [next] = remaining.splice(Math.max(0, index), 1);
    if (next === undefined) return ordered;
    ordered.push(next);
    done.add(next.name);
  }
}

/** Reports dependencies that are missing, circular, or can never be fulfilled. */
export function checkDependencies(project: Project, problems: Problems): void {
  const services = new Map(project.services.map((service) => [service.name, service]));
  for (const service of project.services) {
    const path = `services.${service.name}.depends_on`;
    for (const [name, { condition, required = true }] of Object.entries(
      service.fields.depends_on ?? {},
    )) {
      const location = locationOf(service, "depends_on", name);
      const other = services.get(name);
      if (other === undefined) {
        const text = `${path}: there is no service ${name}`;
        if (required && condition !== undefined) problems.error(location, text);
        else if (required) problems.warn(location, text);
      } else if (condition === undefined && !problems.isComposeMode) {
        problems.warn(
          location,
          `${path}.${name} only sets the order of deployment; add a condition such as service_healthy to wait for the service`,
        );
      } else if (condition === "service_completed_successfully" && !canComplete(other)) {
        problems.error(
          location,
          `${path}.${name}: service ${name} never completes; make it a job (deploy.mode: replicated-job)`,
        );
      }
    }
    // A cycle is an error only if a service in it waits for a condition. Otherwise any order works.
    const awaited = dependenciesOf(service, project).filter(({ condition }) => condition);
    const cycle = findCycle(
      service.name,
      awaited.map((dependency) => dependency.service),
      services,
    );
    if (cycle !== undefined) {
      problems.error(
        locationOf(service, "depends_on"),
        `${path} is circular: ${cycle.join(" -> ")}`,
      );
    }
  }
}

function canComplete({ fields: { deploy } }: ProjectService): boolean {
  const condition = deploy?.restart_policy?.condition;
  return (
    (deploy?.mode ?? "").endsWith("-job") || condition === "none" || condition === "on-failure"
  );
}

function findCycle(
  start: string,
  firstSteps: readonly string[],
  services: ReadonlyMap<string, ProjectService>,
): readonly string[] | undefined {
  const seen = new Set<string>();
  const follow = (
    steps: readonly string[],
    path: readonly string[],
  ): readonly string[] | undefined => {
    for (const next of steps) {
      if (next === start) return [...path, next];
      if (seen.has(next)) continue;
      seen.add(next);
      const found = follow(Object.keys(services.get(next)?.fields.depends_on ?? {}), [
        ...path,
        next,
      ]);
      if (found !== undefined) return found;
    }
    return undefined;
  };
  return follow(firstSteps, [start]);
}
