import { createPrivateKey, createPublicKey, sign } from "node:crypto";
import { backoffMs } from "../../../../../base/async/backoff.ts";
import { type Clock, sleep } from "../../../../../base/clock.ts";
import { field } from "../../../../../base/json-field.ts";
import { extension, signatureOf } from "../../../../../ca/x509/certificate.ts";
import {
  bitString,
  embed,
  encode,
  explicit,
  integer,
  oid,
  oids,
  sequence,
  set,
} from "../../../../../ca/x509/der-writer.ts";
import type { OpenOrder } from "../../../../../gen/skep/OpenOrder.ts";
import { AcmeFailure, jsonStringField, problemText } from "../acme-failure.ts";
import { alternativeName } from "../site-ca.ts";
import { createKey } from "./account-key.ts";
import type { AcmeClient } from "./acme-client.ts";
import { type ChallengeSolver, fetchOrderResource, Validation } from "./validation.ts";

export interface OrderDeps {
  readonly client: AcmeClient;
  readonly proof: ChallengeSolver;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const pollBackoff = { initialMs: 250, maxMs: 5_000 };
/** After this long, the attempt yields to other host names. The next attempt resumes the same order. */
const waitMsMax = 120_000;
const extensionRequest = "1.2.840.113549.1.9.14";

/**
 * Creates an order for one host. `replaces` is the id of the certificate being renewed, or "". Nothing is issued until
 * `completeOrder`, and the caller must store the result before calling that.
 */
export async function openOrder(
  client: AcmeClient,
  host: string,
  replaces: string,
): Promise<OpenOrder> {
  const url = await client.urlOf("newOrder");
  const identifiers = [{ type: "dns", value: host }];
  const sendsReplaces = replaces !== "" && (await client.urlOf("renewalInfo")) !== "";
  try {
    const reply = await client.post(
      url,
      sendsReplaces ? { identifiers, replaces } : { identifiers },
    );
    return { url: client.locationOf(reply), key: createKey() };
  } catch (error) {
    // Retry without `replaces`: the old certificate may belong to another account, or an abandoned order may have
    // replaced it already.
    const status = error instanceof AcmeFailure ? (error.details.status ?? 0) : 0;
    const isRejected = status >= 400 && status <= 500 && status !== 429;
    if (!sendsReplaces || !isRejected) throw error;
    return await openOrder(client, host, "");
  }
}

/** Takes an order from any state to its certificate (RFC 8555 §7.4), and returns the chain. */
export async function completeOrder(
  host: string,
  order: OpenOrder,
  { client, proof, clock, signal }: OrderDeps,
): Promise<string> {
  let reply = await fetchOrderResource(client, order.url);
  const validation = new Validation(client, reply.json);
  if (jsonStringField(reply.json, "status") === "pending") await validation.start(proof);
  const untilMs = clock.monotonic() + waitMsMax;
  for (let tries = 1; ; tries += 1) {
    if (jsonStringField(reply.json, "status") === "ready") {
      const csr = buildCsr(host, order.key).toString("base64url");
      reply = await client.post(jsonStringField(reply.json, "finalize"), { csr });
    }
    const status = jsonStringField(reply.json, "status");
    if (status === "valid")
      return (await fetchOrderResource(client, jsonStringField(reply.json, "certificate"))).text;
    if (status !== "processing") {
      await validation.check(); // Throws the specific reason if the challenge has failed.
      if (status !== "pending") throw failureOfOrder(client, reply.json);
    }
    const waitMs = Math.max(backoffMs(pollBackoff, tries), (reply.retryAtMs ?? 0) - clock.now());
    if (clock.monotonic() + waitMs > untilMs) {
      await validation.giveUp();
      // "passing" marks the failure as transient.
      throw new AcmeFailure("passing", `${client.host} has not finished the order yet`, {
        retryAtMs: reply.retryAtMs,
      });
    }
    await sleep(clock, waitMs, signal);
    reply = await fetchOrderResource(client, order.url);
  }
}

function failureOfOrder({ host }: AcmeClient, order: unknown): AcmeFailure {
  const reason = problemText(field(order, "error")) || "it gives no reason";
  return new AcmeFailure("refusal", `${host} has ended the order: ${reason}`, { endsOrder: true });
}

/** Builds a PKCS#10 request as DER. The subject is empty because CAs read the name from subjectAltName. */
function buildCsr(host: string, keyPem: string): Buffer {
  const key = createPrivateKey(keyPem);
  const { digest, algorithm } = signatureOf(key);
  const extensions = sequence(extension(oids.subjectAltName, true, alternativeName(host)));
  const info = sequence(
    integer(Buffer.from([0])), // version
    sequence(), // subject
    embed(createPublicKey(key).export({ type: "spki", format: "der" })),
    explicit(0, sequence(oid(extensionRequest), set(extensions))),
  );
  return encode(sequence(info, algorithm, bitString(sign(digest, encode(info), key))));
}
