import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { listAddresses } from "../../floating/list-addresses.ts";
import { problemOf, theSwarm } from "./problem.ts";

/** Pure: the floating addresses at which visitors may get no answer. */
export function addressProblems(view: StoreView): Problem[] {
  return listAddresses(view).flatMap(({ address, problem }) =>
    problem
      ? problemOf(theSwarm, "address", `address ${address?.ip}: ${problem}`, address?.ip)
      : [],
  );
}
