import { retry } from "../../../../../base/async/retry.ts";
import type { Clock } from "../../../../../base/clock.ts";
import { errnoCode, errorMessage } from "../../../../../base/errors.ts";
import type { Proxies } from "../../../../../base/http/choose-proxy.ts";
import {
  type SendRequestOptions,
  sendRequest,
  type TextResponse,
} from "../../../../../base/http/send-request.ts";
import { field, tryJson } from "../../../../../base/json-field.ts";
import type { AccountBinding } from "../../../../../gen/skep/AccountBinding.ts";
import type { AcmeSpec } from "../../../../../gen/skep/AcmeSpec.ts";
import { AcmeFailure, acmeFailureFromResponse, jsonStringField } from "../acme-failure.ts";
import { AccountKey } from "./account-key.ts";

/** A successful response from the CA. */
export interface Reply extends TextResponse {
  /** Undefined if the body is not JSON. */
  readonly json: unknown;
  /** From the header Retry-After. */
  readonly retryAtMs: number | undefined;
}

export interface Account {
  readonly spec: AcmeSpec;
  readonly accountKey: string;
  readonly accountUrl: string;
  readonly binding?: AccountBinding | null;
}

const timeoutMs = 20_000;
/** CAs reject a fraction of valid nonces, so a badNonce error is retried up to this limit. */
const nonceAttemptsMax = 12;
const directoryTtlMs = 3_600_000;
const urlCharsMax = 2048;
const unknownIssuer = /^(UNABLE_TO_(GET_ISSUER|VERIFY)|SELF_SIGNED|DEPTH_ZERO_SELF_SIGNED)/;
/** Passed instead of an account URL during registration. The request then carries the public key. */
const noAccountUrl = "";

/** An ACME client for one account (RFC 8555). All methods throw AcmeFailure, or the signal's abort reason. */
export class AcmeClient {
  /** The CA's host name, for messages. */
  readonly host: string;
  readonly #account: Account;
  readonly #key: AccountKey;
  readonly #clock: Clock;
  readonly #proxies: Proxies | undefined;
  readonly #signal: AbortSignal;
  #nonce = "";
  #directory: { readonly json: unknown; readonly readAtMs: number } | undefined;

  constructor(
    account: Account,
    { clock, proxies }: { readonly clock: Clock; readonly proxies?: Proxies | undefined },
    signal: AbortSignal,
  ) {
    this.host = new URL(account.spec.directory).host;
    this.#account = account;
    this.#key = new AccountKey(account.accountKey);
    this.#clock = clock;
    this.#proxies = proxies;
    this.#signal = signal;
  }

  /** Creates the account. If one exists for this key, updates its contact email. */
  async register(): Promise<{ accountUrl: string; termsUrl: string }> {
    const { spec, binding } = this.#account;
    const meta = field(await this.#readDirectory(), "meta");
    if (field(meta, "externalAccountRequired") === true && !binding) {
      const reason = "needs an external account binding: give --eab-kid and --eab-key-file";
      throw new AcmeFailure("authority", `${this.host} ${reason}`);
    }
    const contact = spec.email === "" ? [] : [`mailto:${spec.email}`];
    const payload = { termsOfServiceAgreed: true, contact };
    const url = await this.urlOf("newAccount");
    const reply = await (binding
      ? this.#bind(url, payload, binding)
      : this.post(url, payload, noAccountUrl));
    const accountUrl = this.locationOf(reply);
    const alreadyExisted = reply.status === 200; // A new account gets 201.
    if (alreadyExisted) await this.post(accountUrl, { contact }, accountUrl);
    return { accountUrl, termsUrl: jsonStringField(meta, "termsOfService").slice(0, urlCharsMax) };
  }

  /** A URL from the directory; "" if the authority does not offer it. */
  async urlOf(name: "newNonce" | "newAccount" | "newOrder" | "renewalInfo"): Promise<string> {
    return jsonStringField(await this.#readDirectory(), name);
  }

  /** The URL of the object that a request has created. */
  locationOf({ headers }: Reply): string {
    return this.#parseHttpsUrl(headers.location ?? "").href;
  }

  /** Sends a signed request. Omit the payload for a POST-as-GET. */
  async post(url: string, payload?: object, accountUrl = this.#account.accountUrl): Promise<Reply> {
    const send = async () => {
      const body = this.#key.sign({ url, nonce: await this.#takeNonce(), accountUrl }, payload);
      const headers = { "content-type": "application/jose+json" };
      const response = await this.#send(url, { method: "POST", headers, body });
      this.#nonce = nonceOf(response);
      return this.#requireSuccess(response);
    };
    return await retry(send, {
      when: (error) => error instanceof AcmeFailure && error.details.type === "badNonce",
      attemptsMax: nonceAttemptsMax,
    });
  }

  /** Makes a request that needs no account. */
  async get(url: string, method: "GET" | "HEAD" = "GET"): Promise<Reply> {
    return this.#requireSuccess(await this.#send(url, { method }));
  }

  // Some CAs accept an external account binding only once, so look for an existing account first.
  async #bind(url: string, payload: object, binding: AccountBinding): Promise<Reply> {
    try {
      return await this.post(url, { onlyReturnExisting: true }, noAccountUrl);
    } catch (error) {
      const status = error instanceof AcmeFailure ? (error.details.status ?? 0) : 0;
      // A rate limit (429), a server error or a network error says nothing about the account.
      const isUnknownAccount = status >= 400 && status < 429;
      if (!isUnknownAccount) throw error;
    }
    const externalAccountBinding = this.#key.bind(binding, url);
    return await this.post(url, { ...payload, externalAccountBinding }, noAccountUrl);
  }

  async #takeNonce(): Promise<string> {
    const cached = this.#nonce;
    this.#nonce = "";
    return cached || nonceOf(await this.get(await this.urlOf("newNonce"), "HEAD"));
  }

  async #readDirectory(): Promise<unknown> {
    const readAtMs = this.#clock.monotonic();
    if (this.#directory && readAtMs - this.#directory.readAtMs < directoryTtlMs) {
      return this.#directory.json;
    }
    const { directory } = this.#account.spec;
    const response = await this.#send(directory, { method: "GET" });
    const isBusy = response.status === 429 || response.status >= 500;
    // A busy CA throws its own error here. Any other error status suggests a wrong URL, which is reported below.
    const json = isBusy ? this.#requireSuccess(response).json : tryJson(response.text);
    if (["newNonce", "newAccount", "newOrder"].some((name) => jsonStringField(json, name) === "")) {
      const reason = `is not an ACME directory (HTTP status ${response.status})`;
      throw new AcmeFailure("authority", `${directory} ${reason}: correct --directory`);
    }
    this.#directory = { json, readAtMs };
    return json;
  }

  async #send(
    url: string,
    call: Pick<SendRequestOptions, "method" | "headers" | "body">,
  ): Promise<TextResponse> {
    const target = this.#parseHttpsUrl(url);
    const { ca } = this.#account.spec;
    const options = { ...call, proxies: this.#proxies, timeoutMs, signal: this.#signal };
    try {
      return await sendRequest(this.#clock, target, ca === "" ? options : { ...options, ca });
    } catch (error) {
      this.#signal.throwIfAborted();
      const code = errnoCode(error) ?? "";
      const remedy = unknownIssuer.test(code) ? "; give the root of its server with --ca" : "";
      const reason = `${errorMessage(error) || code}${remedy}`;
      throw new AcmeFailure("authority", `the leader cannot reach ${target.host}: ${reason}`);
    }
  }

  #requireSuccess(response: TextResponse): Reply {
    const json = tryJson(response.text);
    const retryAtMs = retryAtOf(response.headers["retry-after"], this.#clock.now());
    if (response.status >= 200 && response.status < 300) return { ...response, json, retryAtMs };
    throw acmeFailureFromResponse(this.host, response.status, json, retryAtMs);
  }

  #parseHttpsUrl(url: string): URL {
    if (url.length <= urlCharsMax && url.startsWith("https://") && URL.canParse(url)) {
      return new URL(url);
    }
    throw new AcmeFailure("refusal", `${this.host} has answered without a valid HTTPS URL`, {
      endsOrder: true,
    });
  }
}

/** Converts a Retry-After header, in seconds or as a date, to an absolute time. */
export function retryAtOf(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\d+$/.test(header) ? nowMs + 1000 * Number(header) : Date.parse(header);
  return Number.isFinite(ms) ? ms : undefined;
}

function nonceOf({ headers }: TextResponse): string {
  return String(headers["replay-nonce"] ?? "");
}
