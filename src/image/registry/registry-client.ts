import type { IncomingMessage } from "node:http";
import { retry } from "../../base/async/retry.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import type { RegistryAuth } from "../../model/images/registry-auth.ts";
import type { Descriptor } from "../manifest.ts";
import { isDigest, type Reference } from "../reference.ts";
import { readDocument } from "./http/response-body.ts";
import { briefPatienceMs, Patience, parseRetryAfter, transferPatienceMs } from "./patience.ts";
import { refusalError } from "./registry-errors.ts";
import { type RegistryAnswer, type RegistryRequest, RegistrySession } from "./registry-session.ts";
import type { RegistryDeps } from "./registry-settings.ts";
import { resumedDownload } from "./resumed-download.ts";

export interface RegistryClientOptions {
  readonly action: "pull" | "push";
  readonly auth?: RegistryAuth | undefined;
  /** The URL of a mirror to ask in place of the registry. It gets one try for a manifest, and little patience. */
  readonly mirror?: string;
  readonly patienceMs?: number | undefined;
  /** Gets a sentence for the user before each long wait. */
  readonly onWait?: ((status: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface RegistryClientDeps extends RegistryDeps {
  readonly random: Random;
}

/**
 * Accesses one repository (OCI distribution specification). Throws the errors of `refusalError`; and when `planRetry`
 * gives up, UNAVAILABLE when the registry does not answer, and DATA_LOSS for content with a wrong digest.
 */
export class RegistryClient {
  readonly reference: Reference;
  readonly #options: RegistryClientOptions;
  readonly #deps: RegistryClientDeps;
  readonly #session: RegistrySession;

  constructor(reference: Reference, options: RegistryClientOptions, deps: RegistryClientDeps) {
    this.reference = reference;
    this.#options = options;
    this.#deps = deps;
    const { action, auth, mirror, signal } = options;
    const scopes = [
      `repository:${reference.repository}:${action === "push" ? "pull,push" : "pull"}`,
    ];
    this.#session = new RegistrySession(
      mirror ?? reference.registry,
      { auth, scopes, signal },
      deps,
    );
  }

  get isMirror(): boolean {
    return this.#options.mirror !== undefined;
  }

  /** Lets `keep` read a blob from an offset, and again if it finds the blob damaged. */
  async blob<T>(
    { digest, size }: Descriptor,
    keep: (open: (offset: number) => AsyncIterable<Uint8Array>) => Promise<T>,
  ): Promise<T> {
    const path = `${this.reference.repository}/blobs/${digest}`;
    const request = (headers: Readonly<Record<string, string>>) =>
      this.request(`blob ${digest}`, { method: "GET", path, headers });
    const { signal } = this.#options;
    const damages = this.#patience();
    const open = (start: number) =>
      resumedDownload({ start, sizeBytes: size, request, patience: this.#patience(), signal });
    return await retry(() => keep(open), {
      when: (error) => isClusterError(error, "DATA_LOSS"),
      onRetry: (error) => damages.after(error),
    });
  }

  /** Sends a request once, and throws unless it succeeds. `subject` is its object in error messages. */
  async request(subject: string, request: RegistryRequest): Promise<IncomingMessage> {
    const answer = await this.#session.send(request);
    const { response, isFromTokenServer } = answer;
    if ((response.statusCode ?? 0) < 300 && !isFromTokenServer) return response;
    throw await this.#refusal(subject, answer);
  }

  /** Reads the body of a response. Throws the errors of `readDocument`. */
  async read(response: IncomingMessage): Promise<Buffer> {
    return await readDocument(response, this.#options.signal);
  }

  /** Repeats `work` after errors that may pass. */
  async retry<T>(work: () => Promise<T>): Promise<T> {
    const patience = this.#patience();
    return await retry(work, { onRetry: (error) => patience.after(error) });
  }

  async #refusal(subject: string, answer: RegistryAnswer): Promise<ClusterError> {
    const { response, isFromTokenServer, login } = answer;
    // A date is compared with the server's own clock, which may differ from ours.
    const nowMs = Date.parse(response.headers.date ?? "") || this.#deps.clock.now();
    return refusalError({
      reference: this.reference,
      action: this.#options.action,
      subject,
      status: response.statusCode ?? 0,
      isFromTokenServer,
      body: await this.read(response).then(String, () => ""),
      retryAfterMs: parseRetryAfter(response.headers["retry-after"], nowMs),
      ...login,
    });
  }

  #patience(): Patience {
    const { mirror, onWait, signal } = this.#options;
    const { patienceMs = mirror === undefined ? transferPatienceMs : briefPatienceMs } =
      this.#options;
    const { clock, random } = this.#deps;
    const hasAnswered = () => this.#session.hasAnswered;
    return new Patience({ patienceMs, hasAnswered, onWait, signal, clock, random });
  }
}

/** Throws DATA_LOSS when the response claims another digest than the content has. */
export function checkClaimedDigest(
  response: IncomingMessage,
  subject: string,
  digest: string,
): void {
  const claimed = String(response.headers["docker-content-digest"]);
  if (!isDigest(claimed) || claimed === digest) return;
  throw new ClusterError(
    "DATA_LOSS",
    `the registry reports the digest ${claimed} for the ${subject}, but its digest is ${digest}`,
  );
}
