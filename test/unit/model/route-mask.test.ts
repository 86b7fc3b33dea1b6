import type { Route } from "../../../src/gen/skep/Route.ts";
import { unmaskRoute } from "../../../src/platform/sites/model/route-mask.ts";
import { type Parts, partOf, table } from "../../support/tables.ts";

const nobody = ["255.255.255.255/32"];
const office = ["10.0.0.0/8"];

table(
  "the allowlist of a route",
  (given: Parts<Route>) => unmaskRoute(partOf<Route>(given)).allowed,
  {
    "is its own without a mask": [{ allowed: office }, office],
    "is that of its mask": [{ allowed: nobody, mask: { allowed: office } }, office],
    "may be empty behind a mask": [{ allowed: nobody, mask: { allowed: [] } }, []],
    "is the inner one of a route with deny": [
      { allowed: nobody, mask: { allowed: nobody, inner: { subnets: office } } },
      office,
    ],
  },
);
