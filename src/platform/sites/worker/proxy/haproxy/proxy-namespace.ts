import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../../base/clock.ts";
import type { EndpointAssignment } from "../../../../../gen/skep/EndpointAssignment.ts";
import { setSysctls } from "../../../../../network/kernel/commands.ts";
import { namespaceExists } from "../../../../../network/kernel/namespace-file.ts";
import { RuleTable } from "../../../../../network/kernel/rule-table.ts";
import { planProxyFirewall } from "../plans/firewall.ts";
import { proxyUid } from "./folder.ts";

const verifyMs = 30_000;

/** These affect only HAProxy, since nothing else has TCP sockets in the namespace. */
const sysctls = {
  // A request that was sent to a node that has died fails after 13 s instead of 15 minutes.
  "ipv4/tcp_retries2": "5",
  // Each client connection opens one to a task, whose source port would otherwise sit in TIME_WAIT for a minute.
  "ipv4/tcp_tw_reuse": "1",
};

/** Maintains the sysctls and firewall rules for HAProxy in the ingress network's namespace. */
export class ProxyNamespace {
  readonly #clock: Clock;
  #namespace: { readonly path: string; readonly rules: RuleTable } | undefined;
  #applied: ReadonlyMap<string, EndpointAssignment> | undefined;
  #verifyAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns whether the namespace has changed since the last call. */
  async apply(path: string, endpoints: ReadonlyMap<string, EndpointAssignment>): Promise<boolean> {
    const before = this.#namespace;
    const namespace =
      before?.path === path ? before : { path, rules: new RuleTable(path, "skep_proxy") };
    const isDue = namespace !== before || this.#clock.monotonic() >= this.#verifyAtMs;
    if (isDue) {
      this.#verifyAtMs = this.#clock.monotonic() + verifyMs;
      setSysctls(path, sysctls);
      await namespace.rules.detectDrift();
    }
    if (isDue || this.#needsRuleUpdate(endpoints)) {
      await namespace.rules.apply(planProxyFirewall(endpoints.values(), proxyUid));
    }
    this.#applied = endpoints;
    this.#namespace = namespace;
    return namespace !== before;
  }

  async remove(): Promise<void> {
    const namespace = this.#namespace;
    this.#namespace = undefined;
    if (namespace !== undefined && namespaceExists(namespace.path)) await namespace.rules.remove();
  }

  // Removed endpoints need no update, as their addresses lead nowhere. They stay in the rules until the next periodic
  // check, or until a new endpoint appears, which might reuse the address.
  #needsRuleUpdate(endpoints: ReadonlyMap<string, EndpointAssignment>): boolean {
    if (endpoints === this.#applied) return false;
    return [...endpoints].some(([id, { address, routed }]) => {
      const applied = this.#applied?.get(id);
      return (
        applied?.address !== address || !isDeepStrictEqual(applied.routed?.ports, routed?.ports)
      );
    });
  }
}
