import { isRouteHost, refusal } from "../../../../api/syntax/routes/route-text.ts";
import type { DnsSpec } from "../../../../gen/skep/DnsSpec.ts";
import { invalid } from "../../../../model/common-checks.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hookName } from "../../exec/hook.ts";
import { targetOf } from "./ask-server.ts";

const domainsMax = 100;

/** Pure: the setting of DNS-01 after a user has given this one; undefined if it is off. Throws INVALID_ARGUMENT. */
export function nextDnsSpec(
  view: StoreView,
  given: DnsSpec | null | undefined,
): DnsSpec | undefined {
  const present = view.cluster()?.acme?.spec?.dns ?? undefined;
  if (!given) return present;
  const { hook, resolver } = given;
  if (hook === "") {
    if (resolver === "" && given.domains.length === 0) return undefined;
    throw invalid("--dns-domain and --dns-resolver", "they need --dns-hook SERVICE");
  }
  if (resolver !== "" && (resolver.length > 64 || targetOf(resolver) === undefined)) {
    throw refusal("--dns-resolver", resolver, "give an IP address, which may have a port");
  }
  if (given.domains.length > domainsMax)
    throw invalid("--dns-domain", `give at most ${domainsMax}`);
  const domains = given.domains.map((text) => {
    const domain = text.toLowerCase().replace(/^\*\.|\.$/g, "");
    if (isRouteHost(`*.${domain}`)) return domain;
    throw refusal("--dns-domain", text, "give a domain, such as example.com");
  });
  return {
    hook: hook === present?.hook ? hook : hookName(view, "--dns-hook", hook),
    domains,
    resolver,
  };
}
