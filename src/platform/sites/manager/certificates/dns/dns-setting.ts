import { isRouteHost, refusal } from "../../../../../api/syntax/routes/route-text.ts";
import type { DnsSpec } from "../../../../../gen/skep/DnsSpec.ts";
import { invalid } from "../../../../../model/common-checks.ts";
import type { StoreView } from "../../../../../store/store-view.ts";
import { hookName } from "../../../../exec/manager/hook.ts";
import { parseDnsServer } from "./ask-server.ts";

const domainsMax = 100;

/** Computes the new DNS-01 settings from a user's request. Undefined means disabled. Throws INVALID_ARGUMENT. */
export function nextDnsSpec(
  view: StoreView,
  requested: DnsSpec | null | undefined,
): DnsSpec | undefined {
  const current = view.cluster()?.acme?.spec?.dns ?? undefined;
  if (!requested) return current;
  const { hook, resolver } = requested;
  if (hook === "") {
    if (resolver === "" && requested.domains.length === 0) return undefined;
    throw invalid("--dns-domain and --dns-resolver", "they need --dns-hook SERVICE");
  }
  if (resolver !== "" && (resolver.length > 64 || parseDnsServer(resolver) === undefined)) {
    throw refusal("--dns-resolver", resolver, "give an IP address, which may have a port");
  }
  if (requested.domains.length > domainsMax)
    throw invalid("--dns-domain", `give at most ${domainsMax}`);
  const domains = requested.domains.map((text) => {
    // Strip a leading "*." and a trailing dot.
    const domain = text.toLowerCase().replace(/^\*\.|\.$/g, "");
    if (isRouteHost(`*.${domain}`)) return domain;
    throw refusal("--dns-domain", text, "give a domain, such as example.com");
  });
  return {
    hook: hook === current?.hook ? hook : hookName(view, "--dns-hook", hook),
    domains,
    resolver,
  };
}
