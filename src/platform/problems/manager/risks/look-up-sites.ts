import { Resolver } from "node:dns/promises";
import type { Clock } from "../../../../base/clock.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hostResolvers } from "../../../sites/manager/certificates/dns/host-resolvers.ts";
import { RoutedHosts } from "../../../sites/manager/certificates/routed-hosts.ts";
import { isReservedName } from "../../../sites/model/certificates/site-names.ts";
import type { SiteAddresses } from "./address-risks.ts";

/** Names beyond this count, or that time out, are treated as having unknown addresses. */
const namesMax = 100;
const timeoutMs = 1_500;

/** Resolves the host names of all routes. */
export async function lookUpSites(
  view: StoreView,
  clock: Clock,
  servers = hostResolvers,
): Promise<SiteAddresses> {
  const hosts = [...new RoutedHosts().all(view).keys()].sort((a, b) => (a < b ? -1 : 1));
  const sites = new Map(hosts.map((host): [string, string[]] => [host, []]));
  const toResolve = hosts.filter((host) => !isReservedName(host)).slice(0, namesMax);
  if (toResolve.length === 0) return sites;
  const resolver = new Resolver({ timeout: timeoutMs / 3, tries: 2 });
  resolver.setServers(await servers());
  const timer = clock.setTimer(timeoutMs, () => resolver.cancel());
  const lookUp = async (host: string): Promise<void> => {
    // A wildcard host is resolved through an arbitrary name that it covers.
    const name = host.replace("*", "any-name");
    const answers = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
    sites.set(
      host,
      answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : [])),
    );
  };
  await Promise.all(toResolve.map(lookUp)).finally(() => timer.cancel());
  return sites;
}
