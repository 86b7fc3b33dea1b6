import { readPage } from "../../../../api/syntax/routes/route-files.ts";
import { readSubnet, refusal } from "../../../../api/syntax/routes/route-text.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { Maintenance } from "../../../../gen/skep/Maintenance.ts";
import type { SetMaintenanceRequest } from "../../../../gen/skep/SetMaintenanceRequest.ts";
import { invalid } from "../../../../model/common-checks.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { RoutedHosts } from "../certificates/routed-hosts.ts";

/** The subnets go on one HAProxy configuration line, which is limited to 64 words. */
const subnetsMax = 20;
/**
 * The list is stored in the cluster object. Above this size, hosts without a route are dropped; if that is not enough,
 * the request is rejected.
 */
const listBytesMax = 256 * 1024;

/** Returns the sites in maintenance mode after the request. Throws a ClusterError if the request is invalid. */
export function planMaintenance(view: StoreView, request: SetMaintenanceRequest): Maintenance[] {
  const current = view.cluster()?.maintenance?.sites ?? [];
  const routed = new RoutedHosts().all(view);
  const hosts = new Set(request.hosts.map((host) => host.toLowerCase()));
  if (hosts.size === 0) throw invalid("maintenance", "name at least one host");
  for (const host of hosts) {
    // Maintenance can still be turned off after the host's route has been removed.
    const endsMaintenance =
      !request.isOn && current.some((maintenance) => maintenance.host === host);
    if (routed.has(host) || endsMaintenance) continue;
    const text = `no route has the host ${JSON.stringify(host.slice(0, 253))}: give one of "skep route ls", without a path`;
    throw new ClusterError("NOT_FOUND", text);
  }
  const others = current.filter(({ host }) => !hosts.has(host));
  if (!request.isOn) return others;
  const page = request.page === "" ? "" : readPage(Buffer.from(request.page), "--page");
  const allowed = subnetsOf(request.allowed);
  const added = [...hosts].map((host) => ({
    host,
    stack: stackOfSpec(routed.get(host)?.spec),
    page,
    allowed,
  }));
  const all = [...others, ...added];
  if (fits(all)) return all;
  const stillRouted = all.filter(({ host }) => routed.has(host));
  if (fits(stillRouted)) return stillRouted;
  throw invalid(
    "maintenance",
    `all hosts and their pages may have ${listBytesMax / 1024} KiB: leave out --page, and give the routes an error-page`,
  );
}

function fits(sites: readonly Maintenance[]): boolean {
  let bytes = 0;
  return sites.every((site) => {
    bytes += Buffer.byteLength(JSON.stringify(site));
    return bytes <= listBytesMax;
  });
}

function subnetsOf(texts: readonly string[]): string[] {
  if (texts.length > subnetsMax) throw invalid("--allow", `give at most ${subnetsMax} subnets`);
  return texts.map((text) => {
    const subnet = readSubnet(text);
    if (subnet !== undefined) return subnet;
    throw refusal("--allow", text, "give an address or a subnet, such as 10.0.0.0/8");
  });
}
