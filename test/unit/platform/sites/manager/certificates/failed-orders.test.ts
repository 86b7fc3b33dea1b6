import type { AcmeProgressInput } from "../../../../../../src/gen/skep/AcmeProgress.ts";
import {
  isAcmeBackingOff,
  nextAcmeBackoff,
} from "../../../../../../src/platform/sites/manager/certificates/acme/backoff.ts";
import {
  AcmeFailure,
  acmeFailureFromResponse,
  type FailureKind,
} from "../../../../../../src/platform/sites/manager/certificates/acme-failure.ts";
import { parseDnsServer } from "../../../../../../src/platform/sites/manager/certificates/dns/ask-server.ts";
import { certificateRetainedUntilMs } from "../../../../../../src/platform/sites/manager/certificates/plan-certificate.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { having, table } from "../../../../../support/tables.ts";

const typed = (type: string) => ({ type: `urn:ietf:params:acme:error:${type}` });

table(
  "an authority's error",
  (problem: object) => acmeFailureFromResponse("ca.test", 403, problem, undefined),
  {
    "may be a rate limit": [
      typed("rateLimited"),
      having({ kind: "refusal", message: /limits this swarm's requests/ }),
    ],
    "concerns all names if the user must act": [
      typed("userActionRequired"),
      having({ kind: "authority" }),
    ],
    "passes for a bad nonce": [typed("badNonce"), having({ kind: "passing" })],
    "passes for an order that is not ready": [typed("orderNotReady"), having({ kind: "passing" })],
    "quotes its subproblems": [
      { detail: "a", subproblems: [{ detail: "b" }] },
      having({ kind: "refusal", message: "ca.test refuses: a; b" }),
    ],
  },
);

table(
  "the pause after a first failure",
  ([kind, atMs]: [FailureKind, number]) =>
    isAcmeBackingOff(nextAcmeBackoff(null, new AcmeFailure(kind, ""), 0), atMs),
  {
    "follows a refusal": [["refusal", 14_999], true],
    "ends after 15 seconds": [["refusal", 15_000], false],
    "is none if the authority was not asked": [["name", 0], false],
  },
);

table(
  "the record of a host without a route",
  (acme: AcmeProgressInput) =>
    certificateRetainedUntilMs(
      completeObject("certificate", { acme, meta: { updatedAt: { seconds: 1 } } }),
    ),
  {
    "goes at once if nothing was ordered": [{}, 0],
    "stays for a day after an order": [{ order: {} }, 86_401_000],
    "stays for a day after its pause": [
      { setback: { failures: 1, retryAt: { seconds: 5 } } },
      86_405_000,
    ],
    "stays until its certificate expires": [{ issued: { expiresAt: { seconds: 7 } } }, 7_000],
  },
);

table("the address of a name server", (text: string) => parseDnsServer(text), {
  "has port 53 by default": ["192.0.2.1", { host: "192.0.2.1", port: 53 }],
  "may have a port": ["[2001:db8::1]:5353", { host: "2001:db8::1", port: 5353 }],
  "has no port beyond 65535": ["192.0.2.1:65536", undefined],
});

table(
  "the status 429 of an authority",
  (problem: object) => acmeFailureFromResponse("ca.test", 429, problem, undefined).message,
  {
    "is a rate limit without a document": [{}, /limits this swarm's requests: HTTP status 429$/],
    "has the type in place of a missing detail": [{ type: "slowDown" }, /: slowDown$/],
  },
);
