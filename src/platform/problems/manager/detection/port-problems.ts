import { answersIn } from "../../../../api/syntax/findings.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { exposureOf, unboundPortsOf } from "../../../../model/networks/database-ports.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Reports databases that are public although neither a port nor a label says so, as after a public node has joined. */
export function databasePortProblems(view: StoreView): Problem[] {
  return [...view.all("service")].flatMap((service) => {
    const { spec, pendingDelete, stopped } = service;
    if (spec === null || pendingDelete || stopped) return [];
    const exposure = exposureOf(spec, unboundPortsOf(spec), view.all("node"));
    if (exposure === undefined) return [];
    const accepted = answersIn(spec.annotations?.labels).map((answer) => answer.split(" ")[0]);
    if (accepted.includes(exposure.name)) return [];
    return problemOf(
      serviceSubject(service),
      "public-port",
      `${exposure.text}; ${exposure.advice}`,
    );
  });
}
