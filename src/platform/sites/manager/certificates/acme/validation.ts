import { field } from "../../../../../base/json-field.ts";
import { AcmeFailure, jsonArrayField, jsonStringField, problemText } from "../acme-failure.ts";
import type { AcmeClient, Reply } from "./acme-client.ts";

/** A challenge solver: how the cluster proves that it controls a host name. */
export interface ChallengeSolver {
  readonly type: "http-01" | "dns-01";
  /** Resolves once the challenge response for this token is visible to the CA. */
  prepare(token: string): Promise<void>;
}

/** The validation of an order's only name, during one attempt. All methods throw AcmeFailure. */
export class Validation {
  readonly #client: AcmeClient;
  readonly #authorizationUrl: string;
  /** Whether an earlier attempt had already started this validation. */
  #wasRunning = false;

  constructor(client: AcmeClient, order: unknown) {
    this.#client = client;
    this.#authorizationUrl = String(jsonArrayField(order, "authorizations")[0]);
  }

  /**
   * Asks the CA to validate. Call only once, because Let's Encrypt leaves a challenge `pending` while validating it.
   */
  async start({ type, prepare }: ChallengeSolver): Promise<void> {
    const { status, challenges } = await this.#fetchAuthorization();
    if (status !== "pending") return;
    const challenge = challenges.find((candidate) => jsonStringField(candidate, "type") === type);
    if (challenge === undefined) {
      throw this.#refusal(`does not offer the challenge ${type.toUpperCase()} for this name`);
    }
    if (jsonStringField(challenge, "status") !== "pending") return;
    await prepare(jsonStringField(challenge, "token"));
    try {
      await this.#client.post(jsonStringField(challenge, "url"), {});
    } catch (error) {
      const httpStatus = error instanceof AcmeFailure ? error.details.status : undefined;
      this.#wasRunning = httpStatus === 409;
      // If the earlier attempt's validation has just failed, the CA returns a 400 that hides the real reason.
      const hasEnded =
        httpStatus === 400 && (await this.#fetchAuthorization()).status !== "pending";
      if (!this.#wasRunning && !hasEnded) throw error;
    }
  }

  /**
   * Throws if validation has failed. step-ca leaves a failed challenge `pending` with an error and never retries it.
   */
  async check(): Promise<void> {
    const { status, challenges } = await this.#fetchAuthorization();
    if (status === "valid") return;
    const reason = errorOf(
      challenges.filter((challenge) => jsonStringField(challenge, "status") !== "processing"),
    );
    if (status === "pending" && reason === "") return;
    throw this.#refusal(
      `could not validate the name: ${reason || `its authorization is ${status}`}`,
    );
  }

  /** Called when waiting has timed out. Throws if a more specific error than the timeout is known. */
  async giveUp(): Promise<void> {
    const { status, challenges } = await this.#fetchAuthorization();
    if (status !== "pending") return;
    const reason = errorOf(challenges);
    if (reason !== "") throw this.#refusal(`could not validate the name: ${reason}`);
    if (!this.#wasRunning) return;
    // Let's Encrypt never retries a lost validation, and would reuse this authorization for every new order.
    await this.#client.post(this.#authorizationUrl, { status: "deactivated" });
    throw this.#refusal("has not finished the validation");
  }

  async #fetchAuthorization(): Promise<{ status: string; challenges: readonly unknown[] }> {
    const { json } = await fetchOrderResource(this.#client, this.#authorizationUrl);
    return {
      status: jsonStringField(json, "status"),
      challenges: jsonArrayField(json, "challenges"),
    };
  }

  #refusal(text: string): AcmeFailure {
    return new AcmeFailure("refusal", `${this.#client.host} ${text}`, { endsOrder: true });
  }
}

/** Fetches an order, authorization or certificate. A 404 abandons the order, so that a new one is created. */
export async function fetchOrderResource(client: AcmeClient, url: string): Promise<Reply> {
  try {
    return await client.post(url);
  } catch (error) {
    if (!(error instanceof AcmeFailure) || error.details.status !== 404) throw error;
    throw new AcmeFailure("passing", `${client.host} has lost the order`, { endsOrder: true });
  }
}

function errorOf(challenges: readonly unknown[]): string {
  return challenges.map((challenge) => problemText(field(challenge, "error"))).find(Boolean) ?? "";
}
