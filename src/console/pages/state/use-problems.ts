import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { ProblemJson } from "../../../api/wire/problem.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { type Health, serviceHealth } from "./health.ts";
import { withProblems } from "./problems.ts";

/** Provided by the app shell, which polls the problems once for all components. */
export const KnownProblems = createContext<readonly ProblemJson[]>([]);

/** The last known problems, as in `skep status`. The shell says if they are stale or unknown. */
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
