import { isDeepStrictEqual } from "node:util";
import { findingName } from "../../../api/syntax/findings.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { describeDefect, nextDefect } from "../../sites/manager/certificates/certificate-defect.ts";
import { planCertificate } from "../../sites/manager/certificates/plan-certificate.ts";
import {
  UserCertificates,
  userCertificatesFor,
} from "../../sites/manager/certificates/user-certificates.ts";
import type { Finding } from "./finding.ts";
import type { GuardedState } from "./guarded-state.ts";

/**
 * Finds the sites whose certificate clients would reject after a change, using the certificate reconciler's own logic.
 */
export function certificateFindings(
  view: StoreView,
  before: GuardedState,
  after: GuardedState,
  nowMs: number,
): Finding[] {
  if (isDeepStrictEqual(before.certificates, after.certificates)) return [];
  const reader = new UserCertificates();
  const all = after.certificates.flatMap((secret) => reader.of(secret) ?? []);
  const acme = view.cluster()?.acme?.spec ?? undefined;
  const stackByHost = new Map(
    after.services.flatMap(({ routes, stack }) => routes.map(({ host }) => [host, stack] as const)),
  );
  return [...stackByHost].flatMap(([host, stack]): Finding | [] => {
    const current = view.get("certificate", host);
    const state = {
      host,
      current,
      userCertificates: userCertificatesFor(all, host, stack),
      acme,
      caFingerprint: "",
    };
    const plan = planCertificate(state, nowMs);
    // `wanted` is the desired issuer, and "sign" means that the cluster's own CA would issue a new certificate.
    const fallsBackToClusterCa =
      plan.served === "sign" &&
      current?.wanted === "ISSUER_SECRET" &&
      plan.wanted === "ISSUER_CLUSTER";
    const isReplaced = plan.served !== "sign" && plan.served.chain !== current?.served?.chain;
    const defect = nextDefect(state, plan, all);
    const getsDefectiveCertificate = isReplaced && defect !== undefined;
    if (!fallsBackToClusterCa && !getsDefectiveCertificate) return [];
    const { cause, advice } = defect
      ? describeDefect(defect)
      : { cause: `secret ${current?.served?.origin} is withdrawn`, advice: "" };
    return {
      kind: "certificate",
      name: findingName("certificate", host),
      stack,
      service: "",
      text: `site ${host} loses a valid certificate: ${cause}`,
      advice,
    };
  });
}
