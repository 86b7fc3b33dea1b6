import { isDeepStrictEqual } from "node:util";
import type { Cluster } from "../../../../gen/skep/Cluster.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { SiteCertificate } from "../../../../gen/skep/SiteCertificate.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Decision, Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { nextDefect } from "./certificate-defect.ts";
import { certificateRetainedUntilMs, planCertificate } from "./plan-certificate.ts";
import { RoutedHosts } from "./routed-hosts.ts";
import { ensureSiteCa, fingerprintOf, signForSite } from "./site-ca.ts";
import {
  isCertificateSecret,
  type UserCertificate,
  UserCertificates,
  userCertificatesFor,
} from "./user-certificates.ts";

/** Assigns each routed host the certificate that `planCertificate` chooses. Keyed by host name. */
export class CertificateReconciler implements Reconciler {
  readonly name = "certificates";
  readonly #hosts = new RoutedHosts();
  readonly #secrets = new UserCertificates();
  // Cached results of full table scans, invalidated by store events.
  #serviceByHost: Map<string, Service> | undefined;
  #userCertificates: UserCertificate[] | undefined;

  keysOf(event: StoreEvent, view: StoreView): Iterable<string> {
    switch (event.table) {
      case "service": {
        const after = event.kind === "remove" ? undefined : event.object;
        const [oldClaim, newClaim] = [event.previous, after].map(
          (service) => service && this.#claimOf(service),
        );
        if (isDeepStrictEqual(oldClaim, newClaim)) return [];
        this.#serviceByHost = undefined;
        return [...(oldClaim?.hosts ?? []), ...(newClaim?.hosts ?? [])];
      }
      case "secret":
        if (![event.object.spec, event.previous?.spec].some(isCertificateSecret)) return [];
        this.#userCertificates = undefined;
        return this.allKeys(view);
      case "cluster": {
        const isSame = isDeepStrictEqual(settingsOf(event.object), settingsOf(event.previous));
        return isSame ? [] : this.allKeys(view);
      }
      case "certificate":
        return [event.object.id];
      default:
        return [];
    }
  }

  allKeys(view: StoreView): Iterable<string> {
    const stored = Array.from(view.all("certificate"), ({ id }) => id);
    return [...this.#routedHosts(view).keys(), ...stored];
  }

  reconcile(view: StoreView, host: string, { nowMs }: { readonly nowMs: number }): Decision {
    const [cluster, current] = [view.cluster(), view.get("certificate", host)];
    const service = this.#routedHosts(view).get(host);
    if (service === undefined) return current ? retire(current, nowMs) : { changes: [] };
    if (!cluster) return { changes: [] };
    this.#userCertificates ??= this.#secrets.all(view);
    const inputs = {
      host,
      current,
      userCertificates: userCertificatesFor(
        this.#userCertificates,
        host,
        stackOfSpec(service.spec),
      ),
      acme: cluster.acme?.spec ?? undefined,
      caFingerprint: cluster.siteCa ? fingerprintOf(cluster.siteCa) : "",
    };
    const plan = planCertificate(inputs, nowMs);
    const { wanted: desiredIssuer, served: planned, wakeAtMs } = plan;
    const defect = nextDefect(inputs, plan, this.#userCertificates) ?? null;
    const write = (tx: Transaction): void => {
      const served =
        planned === "sign" ? signForSite(ensureSiteCa(tx, nowMs), host, nowMs) : planned;
      if (current) tx.update("certificate", { ...current, wanted: desiredIssuer, served, defect });
      else tx.create("certificate", { id: host, wanted: desiredIssuer, served, defect });
    };
    const hasSamePair =
      planned !== "sign" && isDeepStrictEqual({ ...planned }, { ...current?.served });
    const hasSameDefect = isDeepStrictEqual({ ...defect }, { ...current?.defect });
    const isUpToDate = hasSamePair && hasSameDefect && current?.wanted === desiredIssuer;
    const changes = isUpToDate ? [] : [write];
    return wakeAtMs === undefined ? { changes } : { changes, wakeAtMs };
  }

  /** The host names that the service routes, and the stack whose secrets may serve them. */
  #claimOf(service: Service): { hosts: readonly string[]; stack: string } | undefined {
    const hosts = this.#hosts.of(service);
    return hosts.length === 0 ? undefined : { hosts, stack: stackOfSpec(service.spec) };
  }

  #routedHosts(view: StoreView): Map<string, Service> {
    this.#serviceByHost ??= this.#hosts.all(view);
    return this.#serviceByHost;
  }
}

/** Stops serving the certificate of a host that has no route any more, and deletes it after its retention period. */
function retire(certificate: SiteCertificate, nowMs: number): Decision {
  const wakeAtMs = certificateRetainedUntilMs(certificate);
  if (nowMs >= wakeAtMs) return { changes: [(tx) => tx.remove("certificate", certificate.id)] };
  if (certificate.wanted === "ISSUER_NONE") return { changes: [], wakeAtMs };
  const retired = { ...certificate, wanted: "ISSUER_NONE", served: null, defect: null } as const;
  return { changes: [(tx) => tx.update("certificate", retired)] };
}

// The cluster settings that affect certificates.
function settingsOf(cluster: Cluster | undefined): unknown {
  const { acme, siteCa } = cluster ?? {};
  return [acme?.spec, siteCa?.certificate];
}
