import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { certificateState } from "../../../sites/model/certificates/certificate-state.ts";
import type { Expiry } from "../detection/expiries.ts";

/** The expiry dates of site certificates that are not renewed automatically, or whose renewal is failing. */
export function siteExpiries(view: StoreView, nowMs: number): Expiry[] {
  const acme = view.cluster()?.acme;
  return [...view.all("certificate")].flatMap((certificate) => {
    const { id, wanted: desiredIssuer, served } = certificate;
    if (!served || served.issuer === "ISSUER_CLUSTER") return [];
    const what = `the certificate of site ${id}`;
    const atMs = timestampMs(served.expiresAt);
    const expiry = (remedy: string) => ({ topic: id, what, atMs, remedy });
    if (desiredIssuer === "ISSUER_SECRET")
      return expiry(`run "skep secret update ${served.origin} FILE"`);
    if (desiredIssuer !== "ISSUER_ACME")
      return expiry(
        '"skep route ls" says why it is not renewed, and "skep swarm acme set" changes that',
      );
    if (!certificateState(certificate, acme, nowMs).isProblem) return [];
    return expiry('fix the error that "skep route ls" shows, and run "skep swarm acme retry"');
  });
}
