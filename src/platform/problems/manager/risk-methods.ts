import { ClusterError } from "../../../base/errors.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";

/** Limits concurrent forecasts, because each holds a copy of the store's indexes. */
const forecastsMax = 8;

/** The control method for the forecast of `skep swarm check`. */
export function forecastMethods({
  store,
  readBarrier,
  clock,
}: ControlDeps): Pick<ControlMethods, "getForecast"> {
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
        const { lookUpSites } = await import("./risks/look-up-sites.ts");
        const { forecast } = await import("./risks/forecast.ts");
        const sites = await lookUpSites(store.view(), clock);
        return await forecast(store.view(), { node, sites }, clock);
      } finally {
        running -= 1;
      }
    },
  };
}
