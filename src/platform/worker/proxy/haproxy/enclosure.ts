import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../base/clock.ts";
import type { EndpointAssignment } from "../../../../gen/skep/EndpointAssignment.ts";
import { setSysctls } from "../../../../network/kernel/commands.ts";
import { namespaceExists } from "../../../../network/kernel/namespace-file.ts";
import { RuleTable } from "../../../../network/kernel/rule-table.ts";
import { planProxyWall } from "../plans/wall.ts";
import { proxyUid } from "./folder.ts";

const verifyMs = 30_000;

/** Only HAProxy has TCP sockets in the namespace. */
const sysctls = {
  // A request that was sent to a node that has died fails after 13 s instead of 15 minutes.
  "ipv4/tcp_retries2": "5",
  // Each client's connection takes one to a task, whose port would otherwise be blocked for a minute after its end.
  "ipv4/tcp_tw_reuse": "1",
};

/** Prepares the ingress network's namespace for HAProxy, and keeps its wall there. */
export class Enclosure {
  readonly #clock: Clock;
  #place: { readonly path: string; readonly rules: RuleTable } | undefined;
  #shown: ReadonlyMap<string, EndpointAssignment> | undefined;
  #verifyAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with whether the namespace is another than at the last call. */
  async show(path: string, endpoints: ReadonlyMap<string, EndpointAssignment>): Promise<boolean> {
    const before = this.#place;
    const place =
      before?.path === path ? before : { path, rules: new RuleTable(path, "skep_proxy") };
    const isDue = place !== before || this.#clock.monotonic() >= this.#verifyAtMs;
    if (isDue) {
      this.#verifyAtMs = this.#clock.monotonic() + verifyMs;
      setSysctls(path, sysctls);
      await place.rules.check();
    }
    if (isDue || this.#changesWall(endpoints)) {
      await place.rules.show(planProxyWall(endpoints.values(), proxyUid));
    }
    this.#shown = endpoints;
    this.#place = place;
    return place !== before;
  }

  async remove(): Promise<void> {
    const place = this.#place;
    this.#place = undefined;
    if (place !== undefined && namespaceExists(place.path)) await place.rules.remove();
  }

  // The address of a task that has gone leads nowhere. It stays in the wall until the next endpoint comes, which might
  // get that address, or until the next check.
  #changesWall(endpoints: ReadonlyMap<string, EndpointAssignment>): boolean {
    if (endpoints === this.#shown) return false;
    return [...endpoints].some(([id, { address, routed }]) => {
      const shown = this.#shown?.get(id);
      return shown?.address !== address || !isDeepStrictEqual(shown.routed?.ports, routed?.ports);
    });
  }
}
