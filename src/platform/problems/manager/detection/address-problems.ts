import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { listAddresses } from "../../../sites/manager/floating/list-addresses.ts";
import { problemOf, swarmSubject } from "./problem.ts";

/** Reports floating (failover) addresses that clients may be unable to reach. */
export function addressProblems(view: StoreView): Problem[] {
  return listAddresses(view).flatMap(({ address, problem }) =>
    problem
      ? problemOf(swarmSubject, "address", `address ${address?.ip}: ${problem}`, address?.ip)
      : [],
  );
}
