import { ClusterError } from "../../../base/errors.ts";
import { whenLeading } from "../../../manager/common/not-leader.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { checkHosts } from "../health/forecast/check-hosts.ts";
import type { PlatformControlDeps } from "./deps.ts";

/** Each forecast holds a copy of the store's indexes, so further ones are refused. */
const forecastsMax = 8;

/** The control methods behind `skep swarm check`. */
export function forecastMethods({
  store,
  readBarrier,
  clock,
  leader,
}: PlatformControlDeps): Pick<ControlMethods, "getForecast" | "checkHosts"> {
  let running = 0;
  return {
    async getForecast({ node }) {
      await readBarrier();
      if (running >= forecastsMax) {
        throw new ClusterError(
          "RESOURCE_EXHAUSTED",
          `the swarm is being checked ${forecastsMax} times already; try again when that has ended`,
        );
      }
      running += 1;
      try {
        const { lookUpSites } = await import("../health/forecast/look-up-sites.ts");
        const { forecast } = await import("../health/forecast/forecast.ts");
        const sites = await lookUpSites(store.view(), clock);
        return await forecast(store.view(), { node, sites }, clock);
      } finally {
        running -= 1;
      }
    },
    async checkHosts(request) {
      await readBarrier();
      return checkHosts(request, store.view(), whenLeading(leader?.()?.nodes));
    },
  };
}
