import {
  certificateIn,
  certificateLabel,
} from "../../../../api/syntax/routes/certificate-label.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { cleanPem } from "../../../../base/decode-text.ts";
import { isClusterError } from "../../../../base/errors.ts";
import type { Secret } from "../../../../gen/skep/Secret.ts";
import type { SecretSpec } from "../../../../gen/skep/SecretSpec.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { invalid } from "../../../../model/common-checks.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { minuteText } from "../../model/certificates/certificate-state.ts";
import { coversHost } from "../../model/certificates/site-names.ts";
import { readPair } from "./read-pair.ts";

/** A certificate that the user supplied in a secret. */
export interface UserCertificate {
  readonly pair: SitePair;
  readonly names: readonly string[];
  /** The secret's stack. The certificate only serves that stack's routes, or all routes if this is "". */
  readonly stack: string;
}

type Spec = Pick<SecretSpec, "annotations" | "data" | "templating">;

/** Whether the certificate label is set. A missing label reads as "false", and invalid values are rejected later. */
export function isCertificateSecret(spec: Pick<Spec, "annotations"> | null | undefined): boolean {
  return certificateIn(spec?.annotations?.labels) !== "false";
}

/**
 * Throws INVALID_ARGUMENT if the secret is labelled as a certificate but cannot be served. An expired certificate is
 * accepted if it is unchanged from `before`, so that it does not block a deploy.
 */
export function checkUserCertificate(
  spec: Spec,
  before: Spec | null | undefined,
  nowMs: number,
): void {
  if (!isCertificateSecret(spec)) return;
  const { pair } = parseUserCertificate(spec);
  const isUnchanged = isCertificateSecret(before) && before?.data.equals(spec.data);
  const endMs = timestampMs(pair.expiresAt);
  if (isUnchanged || endMs > nowMs) return;
  throw invalid(
    `secret ${pair.origin}`,
    `the certificate expired at ${minuteText(endMs)}: give a current one`,
  );
}

/** Finds the certificates in secrets, and reads each secret only once. */
export class UserCertificates {
  readonly #cache = new WeakMap<object, UserCertificate | undefined>();

  /** Scans all secrets. */
  all(view: StoreView): UserCertificate[] {
    return [...view.all("secret")].flatMap((secret) =>
      secret.superseded ? [] : (this.of(secret) ?? []),
    );
  }

  /** Also returns undefined for invalid content, which a version that did not know the label may have accepted. */
  of(secret: Pick<Secret, "spec">): UserCertificate | undefined {
    if (secret.spec === null || !isCertificateSecret(secret.spec)) return undefined;
    if (!this.#cache.has(secret)) {
      try {
        this.#cache.set(secret, parseUserCertificate(secret.spec));
      } catch (error) {
        if (!isClusterError(error, "INVALID_ARGUMENT")) throw error;
        this.#cache.set(secret, undefined);
      }
    }
    return this.#cache.get(secret);
  }
}

/** Returns the certificates that may serve `host` in the given stack. */
export function userCertificatesFor(
  all: readonly UserCertificate[],
  host: string,
  stack: string,
): UserCertificate[] {
  return all.filter(
    (candidate) =>
      (candidate.stack === "" || candidate.stack === stack) && coversHost(candidate.names, host),
  );
}

function parseUserCertificate({ annotations, data, templating }: Spec): UserCertificate {
  const { name = "", labels = {} } = annotations ?? {};
  const subject = `secret ${name}`;
  if (!["", "true"].includes(certificateIn(labels))) {
    throw invalid(subject, `the label ${certificateLabel} must be true or false`);
  }
  if (templating?.name) throw invalid(subject, "a certificate cannot be a template");
  const { names, ...pair } = readPair(subject, cleanPem(data));
  return {
    pair: { ...pair, issuer: "ISSUER_SECRET", origin: name },
    names,
    stack: labels[stackLabel] ?? "",
  };
}
