import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { ProblemJson } from "../../api/wire/problem.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { type Health, serviceHealth } from "./health.ts";
import { useCluster } from "./live.ts";
import { withProblems } from "./problems.ts";

/** The shell reads the problems once for all parts of a page. */
export const KnownProblems = createContext<readonly ProblemJson[]>([]);

/** The list of `skep status`. It is empty while it cannot be read. */
export function useProblems(): readonly ProblemJson[] {
  return useContext(KnownProblems);
}

/** Judges a service by its tasks and its problems. */
export function useServiceHealth(): (service: ServiceJson) => Health {
  const { tasks } = useCluster();
  const problems = useProblems();
  return (service) =>
    withProblems(
      serviceHealth(service, tasks),
      problems.filter(({ ObjectID }) => ObjectID === service.ID),
    );
}
