import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { ProblemJson } from "../../../api/wire/problem.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { type Health, serviceHealth } from "./health.ts";
import { withProblems } from "./problems.ts";

/** Provided by the app shell, which polls the problems once for all components. */
export const KnownProblems = createContext<readonly ProblemJson[]>([]);

/** The current problems, as in `skep status`. Empty if they cannot be loaded. */
export function useProblems(): readonly ProblemJson[] {
  return useContext(KnownProblems);
}

/** Returns a function that derives a service's health from its status and problems. */
export function useServiceHealth(): (service: ServiceJson) => Health {
  const problems = useProblems();
  return (service) =>
    withProblems(
      serviceHealth(service),
      problems.filter(({ ObjectID }) => ObjectID === service.ID),
    );
}
