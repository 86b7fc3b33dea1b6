import { checkRouteOptions } from "../../../../../../src/platform/sites/manager/routes/check-options.ts";
import { planMaintenance } from "../../../../../../src/platform/sites/manager/routes/plan-maintenance.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../../../support/tables.ts";

const hostsOf = (length: number) => Array.from({ length }, (_, at) => `h${at}.test`);

table(
  "the maintenance of hosts with a page of 8 KB",
  (count: number) => {
    const hosts = hostsOf(count);
    const view = stateWith({ service: hosts.map((host) => aRoutedService(host, `${host}:80`)) });
    return planMaintenance(view, { hosts, isOn: true, page: "x".repeat(8_000), allowed: [] })
      .length;
  },
  {
    "fits for thirty": [30, 30],
    "is refused beyond 256 KiB": [33, refused(/may have 256 KiB/)],
  },
);

table(
  "the error pages of a service",
  (count: number) => {
    const routes = hostsOf(count)
      .map((host) => `${host}:80,error-page=${host}`)
      .join(";");
    checkRouteOptions(
      stateWith(),
      aServiceSpec({ annotations: { labels: { "skep.routes": routes } } }),
      "",
      true,
    );
  },
  {
    "may be fifty": [50, accepted],
    "may not be more": [51, refused(/at most 50 secrets and configs/)],
  },
);
