import { Backoff } from "../../base/async/backoff.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { stepCheckMs } from "../../base/clock-steps.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { IdentitySource } from "../../rpc/credentials.ts";
import { readCertificate, validityOf } from "../x509/certificate.ts";

const retryRange = { initialMs: 1_000, maxMs: 60_000 };

export interface RenewerDeps {
  readonly identity: IdentitySource;
  /** Gets a new certificate and replaces `identity` with it. */
  readonly renew: () => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * When to renew a certificate: at a random point within 50–80 % of its validity period, so that nodes do not
 * all renew together.
 */
export function renewalTimeMs(
  validity: { readonly fromMs: number; readonly untilMs: number },
  random: Random,
): number {
  const share = 0.5 + 0.3 * random.float();
  return validity.fromMs + share * (validity.untilMs - validity.fromMs);
}

/** The schedule for the next renewal. */
export interface RenewalState {
  /** When the current certificate became valid. */
  readonly fromMs: number;
  /** When to renew it. */
  readonly dueMs: number;
  /** Whether `renewNow` was called. */
  readonly isRequested: boolean;
  /** The earliest time for a retry after a failure, on the monotonic clock; 0 without a failure. */
  readonly retryAtMs: number;
}

/**
 * How long to wait until the renewal; 0 = renew now. A certificate that is not valid yet is renewed
 * too, because it may have been issued under a wrong clock. The result is at most a minute, so that
 * clock jumps and suspends are noticed.
 */
export function renewalWaitMs(state: RenewalState, nowMs: number, monotonicMs: number): number {
  const { fromMs, dueMs, isRequested, retryAtMs } = state;
  const isDue = isRequested || nowMs >= dueMs || nowMs < fromMs;
  const waitMs = isDue ? retryAtMs - monotonicMs : dueMs - nowMs;
  return Math.min(Math.max(0, waitMs), stepCheckMs);
}

/** Renews the node's certificate before it expires, and whenever `renewNow` is called. */
export class CertificateRenewer {
  readonly #deps: RenewerDeps;
  readonly #log: Logger;
  readonly #backoff: Backoff;
  readonly #unsubscribe: () => void;
  #timer: Timer | undefined;
  #state: RenewalState;
  #running: Promise<void> | undefined;
  #stopped = false;

  constructor(deps: RenewerDeps) {
    this.#deps = deps;
    this.#log = deps.log.child({ module: "certificate-renewer" });
    this.#backoff = new Backoff({ ...retryRange, random: deps.random });
    this.#state = this.#plan();
    this.#unsubscribe = deps.identity.onChange(() => {
      this.#state = { ...this.#plan(), isRequested: this.#state.isRequested };
    });
  }

  start(): void {
    this.#check();
  }

  /** Renews immediately, because the node's role has changed or a manager asks for it. */
  renewNow(): void {
    this.#state = { ...this.#state, isRequested: true, retryAtMs: 0 };
    this.#check();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unsubscribe();
    this.#timer?.cancel();
    await this.#running;
  }

  #plan(): RenewalState {
    const { identity, random } = this.#deps;
    const certificate = readCertificate(
      identity.current().certificatePem,
      "the node's certificate",
    );
    const validity = validityOf(certificate);
    const dueMs = renewalTimeMs(validity, random);
    return { fromMs: validity.fromMs, dueMs, isRequested: false, retryAtMs: 0 };
  }

  #check(): void {
    if (this.#stopped || this.#running !== undefined) return;
    this.#timer?.cancel();
    const { clock } = this.#deps;
    const waitMs = renewalWaitMs(this.#state, clock.now(), clock.monotonic());
    if (waitMs > 0) this.#timer = clock.setTimer(waitMs, () => this.#check());
    else this.#running = this.#renew();
  }

  async #renew(): Promise<void> {
    const { clock, renew } = this.#deps;
    const wasRequested = this.#state.isRequested;
    this.#state = { ...this.#state, isRequested: false };
    try {
      await renew();
      this.#backoff.reset();
      // A certificate from a manager with a wrong clock may be due again immediately, so the next renewal has
      // to wait.
      const retryAtMs = this.#state.isRequested ? 0 : clock.monotonic() + retryRange.maxMs;
      this.#state = { ...this.#state, retryAtMs };
      this.#log.info({}, "certificate renewed");
    } catch (error) {
      const retryMs = this.#backoff.nextMs();
      // `renewNow` remains in force until a renewal succeeds.
      const isRequested = wasRequested || this.#state.isRequested;
      this.#state = { ...this.#state, isRequested, retryAtMs: clock.monotonic() + retryMs };
      this.#log.warn({ err: error, retryMs }, "certificate could not be renewed");
    }
    this.#running = undefined;
    this.#check();
  }
}
