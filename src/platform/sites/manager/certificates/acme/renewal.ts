import { X509Certificate } from "node:crypto";
import { field } from "../../../../../base/json-field.ts";
import { issuerKeyIdentifier, serialNumber } from "../../../../../ca/x509/certificate-fields.ts";
import type { SitePair } from "../../../../../gen/skep/SitePair.ts";
import { timestampMs } from "../../../../../model/time.ts";
import { lifetimeMs } from "../../../model/certificates/certificate-state.ts";
import { jsonStringField } from "../acme-failure.ts";

const hourMs = 3_600_000;
/** Certificates with a shorter lifetime are renewed earlier, so that they survive a CA outage of a few days. */
const shortLifeMs = 240 * hourMs;
const pollIntervalMs = { min: 60_000, usual: 6 * hourMs, max: 24 * hourMs };

/** The default renewal time, used unless the CA suggests one. */
export function renewalByLifetime(pair: SitePair): number {
  const lifeMs = lifetimeMs(pair);
  return timestampMs(pair.validFrom) + lifeMs * (lifeMs < shortLifeMs ? 1 / 2 : 2 / 3);
}

/**
 * Picks a renewal time in the CA's suggested window (RFC 9773 §4.2). Keeps `plannedMs` if it is already inside the
 * window or the window is invalid. `chance` is a random number from 0 to 1.
 */
export function renewalByWindow(
  pair: SitePair,
  information: unknown,
  { plannedMs, chance }: { readonly plannedMs: number; readonly chance: number },
): number {
  const window = field(information, "suggestedWindow");
  const [startMs, endMs] = [
    Date.parse(jsonStringField(window, "start")),
    Date.parse(jsonStringField(window, "end")),
  ];
  const isValidWindow = startMs < endMs; // Also false if either date is NaN.
  if (!isValidWindow) return plannedMs;
  if (plannedMs >= startMs && plannedMs <= endMs) return plannedMs;
  // Clamp the result: a window that is always in the past would cause endless orders, and a late one an outage.
  const lifeMs = lifetimeMs(pair);
  const earliestMs = timestampMs(pair.validFrom) + Math.min(hourMs, lifeMs / 10);
  const latestMs = timestampMs(pair.expiresAt) - lifeMs / 10;
  return Math.min(latestMs, Math.max(earliestMs, startMs + chance * (endMs - startMs)));
}

/** When to poll the renewal information again. `retryAtMs` is from the CA's Retry-After header. */
export function nextRenewalPollMs(retryAtMs: number | undefined, nowMs: number): number {
  const waitMs = retryAtMs === undefined ? pollIntervalMs.usual : retryAtMs - nowMs;
  return nowMs + Math.min(pollIntervalMs.max, Math.max(pollIntervalMs.min, waitMs));
}

/** The certificate's identifier (RFC 9773 §4.1), or "" if it has no authority key identifier. */
export function renewalIdOf(chain: string): string {
  const certificate = new X509Certificate(chain);
  const keyId = issuerKeyIdentifier(certificate);
  if (keyId === undefined) return "";
  return [keyId, serialNumber(certificate)]
    .map((bytes) => Buffer.from(bytes).toString("base64url"))
    .join(".");
}
