import { X509Certificate } from "node:crypto";
import { field } from "../../../../base/json-field.ts";
import { issuerKeyIdentifier, serialNumber } from "../../../../ca/x509/certificate-fields.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { lifetimeMs } from "../../../../model/certificates/certificate-state.ts";
import { timestampMs } from "../../../../model/time.ts";
import { textOf } from "../acme-failure.ts";

const hourMs = 3_600_000;
/** Certificates with a shorter life are renewed earlier, so that an outage of some days does not outlast them. */
const shortLifeMs = 240 * hourMs;
const askEveryMs = { min: 60_000, usual: 6 * hourMs, max: 24 * hourMs };

/** Pure: when a certificate is renewed unless the authority names a time. */
export function renewalByLifetime(pair: SitePair): number {
  const lifeMs = lifetimeMs(pair);
  return timestampMs(pair.validFrom) + lifeMs * (lifeMs < shortLifeMs ? 1 / 2 : 2 / 3);
}

/**
 * Pure: when a certificate is renewed according to the authority's renewal information (RFC 9773 §4.2). `plannedMs`
 * stays if it lies in the window, or if the information is wrong. `chance` is from 0 to 1.
 */
export function renewalByWindow(
  pair: SitePair,
  information: unknown,
  { plannedMs, chance }: { readonly plannedMs: number; readonly chance: number },
): number {
  const window = field(information, "suggestedWindow");
  const [startMs, endMs] = [Date.parse(textOf(window, "start")), Date.parse(textOf(window, "end"))];
  if (!(startMs < endMs) || (plannedMs >= startMs && plannedMs <= endMs)) return plannedMs;
  // A window that is always past must not cause one order after the other, and a late one no outage.
  const lifeMs = lifetimeMs(pair);
  const earliestMs = timestampMs(pair.validFrom) + Math.min(hourMs, lifeMs / 10);
  const latestMs = timestampMs(pair.expiresAt) - lifeMs / 10;
  return Math.min(latestMs, Math.max(earliestMs, startMs + chance * (endMs - startMs)));
}

/** Pure: when to ask for renewal information again. `retryAtMs` is what the authority has asked for. */
export function nextQuestionMs(retryAtMs: number | undefined, nowMs: number): number {
  const waitMs = retryAtMs === undefined ? askEveryMs.usual : retryAtMs - nowMs;
  return nowMs + Math.min(askEveryMs.max, Math.max(askEveryMs.min, waitMs));
}

/** Pure: how the authority knows a certificate (RFC 9773 §4.1); "" for one that does not name its issuer's key. */
export function renewalIdOf(chain: string): string {
  const certificate = new X509Certificate(chain);
  const keyId = issuerKeyIdentifier(certificate);
  if (keyId === undefined) return "";
  return [keyId, serialNumber(certificate)]
    .map((bytes) => Buffer.from(bytes).toString("base64url"))
    .join(".");
}
