import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** Extracts the host names from services' routes, cached per spec. */
export class RoutedHosts {
  readonly #cache = new WeakMap<ServiceSpec, readonly string[]>();

  /**
   * Maps each host to its service by scanning all services. On a conflict the oldest service wins, as in the proxies.
   */
  all(view: StoreView): Map<string, Service> {
    const createdMs = ({ meta }: Service) => timestampMs(meta?.createdAt);
    const newestFirst = [...view.all("service")]
      .filter((service) => this.of(service).length > 0)
      .sort((a, b) => createdMs(b) - createdMs(a) || (a.id < b.id ? 1 : -1));
    // Later entries overwrite earlier ones, which leaves the oldest service.
    return new Map(
      newestFirst.flatMap((service) => this.of(service).map((host) => [host, service] as const)),
    );
  }

  of({ spec, pendingDelete }: Service): readonly string[] {
    if (spec === null || pendingDelete) return [];
    const hosts =
      this.#cache.get(spec) ?? routesOf(spec.annotations?.labels).map(({ host }) => host);
    this.#cache.set(spec, hosts);
    return hosts;
  }
}
