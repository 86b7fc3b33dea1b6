import { isDeepStrictEqual } from "node:util";
import { sleep } from "../../../../../base/clock.ts";
import { errorMessage } from "../../../../../base/errors.ts";
import type { Proxies } from "../../../../../base/http/choose-proxy.ts";
import type { Random } from "../../../../../base/random.ts";
import type { Acme } from "../../../../../gen/skep/Acme.ts";
import type { AcmeProgress } from "../../../../../gen/skep/AcmeProgress.ts";
import type { DnsRecord } from "../../../../../gen/skep/DnsRecord.ts";
import type { OpenOrder } from "../../../../../gen/skep/OpenOrder.ts";
import type { SiteCertificate } from "../../../../../gen/skep/SiteCertificate.ts";
import type { SitePair } from "../../../../../gen/skep/SitePair.ts";
import { timestampMs, toTimestamp } from "../../../../../model/time.ts";
import type { Store } from "../../../../../store/store.ts";
import { coversHost, dnsSpecFor } from "../../../model/certificates/site-names.ts";
import { AcmeFailure } from "../acme-failure.ts";
import { type DnsDeps, DnsProof } from "../dns/dns-proof.ts";
import { type ParsedPair, readPair } from "../read-pair.ts";
import { type Account, AcmeClient } from "./acme-client.ts";
import { isAcmeBackingOff, nextAcmeBackoff } from "./backoff.ts";
import { checkName } from "./check-name.ts";
import { completeOrder, openOrder } from "./order.ts";
import { type AcmeJob, progressAt } from "./plan-jobs.ts";
import { nextRenewalPollMs, renewalByLifetime, renewalByWindow, renewalIdOf } from "./renewal.ts";
import type { ChallengeSolver } from "./validation.ts";

export interface AcmeDeps extends DnsDeps {
  readonly store: Store;
  readonly random: Random;
  readonly proxies?: Proxies | undefined;
  /** Overrides the default name check, which queries DNS and probes port 80. */
  readonly checkName?: typeof checkName;
}

/**
 * How long to wait for the proxies to start and learn the account thumbprint, when the name check cannot confirm it.
 */
const settleMs = 15_000;

/** Runs ACME jobs and stores their outcome. The signal is aborted when the ACME settings or the account change. */
export class AcmeSession {
  readonly #account: Account & Pick<Acme, "thumbprint">;
  readonly #deps: AcmeDeps;
  readonly #signal: AbortSignal;
  readonly #client: AcmeClient;

  constructor(account: Account & Pick<Acme, "thumbprint">, deps: AcmeDeps, signal: AbortSignal) {
    this.#account = account;
    this.#deps = deps;
    this.#signal = signal;
    this.#client = new AcmeClient(account, deps, signal);
  }

  /**
   * Returns "blocked" if the host name does not point to the cluster, and "recorded" after storing any other outcome,
   * even a failure. Throws store errors and the signal's abort reason.
   */
  async run({ kind, host }: AcmeJob): Promise<"recorded" | "blocked"> {
    const { store } = this.#deps;
    // An earlier Raft proposal with an unknown outcome may have stored an order. Catch up to avoid ordering twice.
    await store.catchUp();
    const certificate = store.view().get("certificate", host);
    try {
      if (kind === "account") await this.#register();
      else if (certificate && kind === "order") await this.#order(certificate);
      else if (certificate && kind === "clean") await this.#dnsProof(certificate).remove();
      else if (certificate) await this.#fetchRenewalInfo(certificate);
      return "recorded";
    } catch (error) {
      if (!(error instanceof AcmeFailure)) throw error;
      await this.#recordFailure(host, error);
      return error.kind === "name" ? "blocked" : "recorded";
    }
  }

  async #register(): Promise<void> {
    const account = await this.#client.register();
    // `setback` is the stored backoff state, which a success clears.
    await this.#updateAcme(() => ({ ...account, setback: null }));
  }

  async #order(certificate: SiteCertificate): Promise<void> {
    const { clock, log } = this.#deps;
    const { id: host } = certificate;
    const progress = progressAt(this.#account.spec.directory, certificate);
    const order = progress.order ?? (await this.#openOrder(certificate, progress));
    const proof = this.#challengeSolverFor(certificate);
    const deps = { client: this.#client, proof, clock, signal: this.#signal };
    const chain = await completeOrder(host, order, deps);
    const issued = this.#parseIssuedPair(host, `${chain}\n${order.key}`);
    const renewAt = toTimestamp(renewalByLifetime(issued));
    // `askAt` is when to fetch the CA's renewal information, which may move `renewAt`.
    const askAt = toTimestamp(clock.now());
    await this.#updateProgress(host, () => ({
      issued,
      renewAt,
      askAt,
      order: null,
      setback: null,
    }));
    log.info({ host, authority: this.#client.host }, "a certificate was issued");
  }

  #challengeSolverFor(certificate: SiteCertificate): ChallengeSolver {
    const { spec, thumbprint } = this.#account;
    const dns = dnsSpecFor(certificate.id, spec);
    // HTTP-01 needs no preparation: nodes can answer any token from the account thumbprint.
    if (dns === undefined) return { type: "http-01", prepare: async () => {} };
    const proof = this.#dnsProof(certificate);
    return { type: "dns-01", prepare: (token) => proof.add(dns, `${token}.${thumbprint}`) };
  }

  #dnsProof({ id: host, acme }: SiteCertificate): DnsProof {
    const saveRecord = (record: DnsRecord | null) => this.#updateProgress(host, () => ({ record }));
    return new DnsProof(
      { host, record: acme?.record ?? null, saveRecord },
      this.#deps,
      this.#signal,
    );
  }

  async #openOrder(certificate: SiteCertificate, progress: AcmeProgress): Promise<OpenOrder> {
    const { spec } = this.#account;
    const { id: host } = certificate;
    const { issued, setback } = progress;
    if (!dnsSpecFor(host, spec)) await this.#checkName(certificate, progress);
    // Tell the CA which of its own certificates this order renews (RFC 9773).
    const replaces = issued?.origin === spec.directory ? renewalIdOf(issued.chain) : "";
    const order = await openOrder(this.#client, host, replaces);
    await this.#updateProgress(host, () => ({
      order,
      // The name check is over, so clear a backoff that only name checks have caused. Such a backoff has 0 `failures`.
      setback: setback?.failures ? setback : null,
    }));
    return order;
  }

  async #checkName(certificate: SiteCertificate, { setback }: AcmeProgress): Promise<void> {
    const { clock, checkName: check = checkName } = this.#deps;
    const { spec, thumbprint } = this.#account;
    if (spec.skipsNameCheck) return await this.#waitForProxies(certificate);
    const blocker = await check(
      { host: certificate.id, thumbprint, directory: spec.directory, signal: this.#signal },
      this.#deps,
    );
    if (!blocker) return;
    const hasWaited = setback !== null && clock.now() - timestampMs(setback.since) >= settleMs;
    // An unconfirmed blocker may not affect the CA, so order anyway after `settleMs`.
    if (blocker.isUnconfirmed && hasWaited) return;
    throw new AcmeFailure("name", blocker.text);
  }

  async #waitForProxies({ meta }: SiteCertificate): Promise<void> {
    const { store, clock } = this.#deps;
    const changes = [meta?.createdAt, store.view().cluster()?.meta?.updatedAt];
    const waitMs = Math.max(...changes.map(timestampMs)) + settleMs - clock.now();
    await sleep(clock, Math.min(settleMs, waitMs), this.#signal);
  }

  #parseIssuedPair(host: string, text: string): SitePair {
    const subject = `the answer of ${this.#client.host}`;
    const unusable = (reason: string) => new AcmeFailure("refusal", reason, { endsOrder: true });
    let parsed: ParsedPair;
    try {
      parsed = readPair(subject, text);
    } catch (error) {
      throw unusable(errorMessage(error));
    }
    const { names, ...pair } = parsed;
    const nowMs = this.#deps.clock.now();
    if (!coversHost(names, host)) throw unusable(`${subject} is a certificate for another name`);
    if (timestampMs(pair.expiresAt) <= nowMs) {
      throw unusable(`${subject} has expired by the leader's clock: correct the clock`);
    }
    // CAs backdate certificates, which would make a short-lived one due for renewal immediately.
    const validFrom = toTimestamp(Math.max(nowMs, timestampMs(pair.validFrom)));
    return { ...pair, validFrom, issuer: "ISSUER_ACME", origin: this.#account.spec.directory };
  }

  // A failure here leaves the planned renewal time unchanged, so it does not count towards the backoff.
  async #fetchRenewalInfo({ id: host, acme }: SiteCertificate): Promise<void> {
    const { clock, random, log } = this.#deps;
    const issued = acme?.issued;
    if (!issued) return;
    let plannedMs = timestampMs(acme.renewAt);
    let retryAtMs: number | undefined;
    try {
      const [url, id] = [await this.#client.urlOf("renewalInfo"), renewalIdOf(issued.chain)];
      if (url === "" || id === "") return await this.#updateProgress(host, () => ({ askAt: null }));
      const reply = await this.#client.get(`${url.replace(/\/$/, "")}/${id}`);
      plannedMs = renewalByWindow(issued, reply.json, { plannedMs, chance: random.float() });
      retryAtMs = reply.retryAtMs;
    } catch (error) {
      if (!(error instanceof AcmeFailure)) throw error;
      log.debug({ host, err: error.message }, "the authority has not said when to renew");
      retryAtMs = error.details.retryAtMs;
    }
    const askAt = toTimestamp(nextRenewalPollMs(retryAtMs, clock.now()));
    await this.#updateProgress(host, () => ({ renewAt: toTimestamp(plannedMs), askAt }));
  }

  async #recordFailure(host: string, failure: AcmeFailure): Promise<void> {
    const { clock, log } = this.#deps;
    const nowMs = clock.now();
    const level = failure.kind === "name" ? "debug" : "warn";
    log[level]({ host, err: failure.message }, "could not get a certificate");
    const isAccountJob = host === "";
    if (isAccountJob || failure.kind === "authority") {
      // Several orders may hit the same outage. Advance the account's backoff (`setback`) only once.
      await this.#updateAcme(({ setback }) => ({
        setback: isAcmeBackingOff(setback, nowMs)
          ? setback
          : nextAcmeBackoff(setback, failure, nowMs),
      }));
    }
    // A rejected order would be rejected again, so drop it. A rate-limited order can still be completed.
    const { endsOrder, type, status } = failure.details;
    const isRateLimited = type === "rateLimited" || status === 429;
    const abandonsOrder = endsOrder === true || (failure.kind === "refusal" && !isRateLimited);
    await this.#updateProgress(host, ({ order, setback }) => ({
      order: abandonsOrder ? null : order,
      setback: nextAcmeBackoff(setback, failure, nowMs),
    }));
  }

  async #updateProgress(
    host: string,
    changeOf: (progress: AcmeProgress) => Partial<AcmeProgress>,
  ): Promise<void> {
    await this.#deps.store.update((tx) => {
      this.#signal.throwIfAborted();
      const certificate = tx.get("certificate", host);
      if (certificate === undefined) return;
      const progress = progressAt(this.#account.spec.directory, certificate);
      const acme = { ...progress, ...changeOf(progress) };
      if (!isDeepStrictEqual(acme, { ...certificate.acme })) {
        tx.update("certificate", { ...certificate, acme });
      }
    });
  }

  async #updateAcme(changeOf: (acme: Acme) => Partial<Acme>): Promise<void> {
    await this.#deps.store.update((tx) => {
      this.#signal.throwIfAborted();
      const cluster = tx.cluster();
      if (!cluster?.acme) return;
      tx.update("cluster", { ...cluster, acme: { ...cluster.acme, ...changeOf(cluster.acme) } });
    });
  }
}
