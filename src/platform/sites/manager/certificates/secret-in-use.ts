import { because } from "../../../../api/syntax/reasons/kinds.ts";
import { certificateLabel } from "../../../../api/syntax/routes/certificate-label.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { RoutedHosts } from "./routed-hosts.ts";
import { isCertificateSecret, UserCertificates, userCertificatesFor } from "./user-certificates.ts";

/**
 * Throws INVALID_ARGUMENT if a route is served with the secret's certificate and no other secret can take over. No
 * service references such a secret, so a user who is cleaning up may think that it is unused.
 */
export function checkNotServed(view: StoreView, name: string, nowMs: number): void {
  if (!isCertificateSecret(view.byName("secret", name)?.spec)) return;
  const isValid = ({ validFrom, expiresAt }: SitePair) =>
    timestampMs(validFrom) <= nowMs && nowMs < timestampMs(expiresAt);
  const others = new UserCertificates()
    .all(view)
    .filter(({ pair }) => pair.origin !== name && isValid(pair));
  for (const [host, service] of new RoutedHosts().all(view)) {
    const served = view.get("certificate", host)?.served;
    if (served?.issuer !== "ISSUER_SECRET" || served.origin !== name) continue;
    if (userCertificatesFor(others, host, stackOfSpec(service.spec)).length > 0) continue;
    const text = `secret '${name}' is in use as the certificate of ${host}: remove that route first, or run "skep secret update --label-rm ${certificateLabel} ${name}"`;
    throw new ClusterError("INVALID_ARGUMENT", text, because("in-use"));
  }
}
