import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { identityOf, renewCertificate } from "../../ca/node/ca-client.ts";
import { readCertificate, validityOf } from "../../ca/x509/certificate.ts";
import { createCsr, createKeyAndCsr, type KeyAndCsr } from "../../ca/x509/csr.ts";
import { isTrusted, trustedPem } from "../../ca/x509/trust.ts";
import type { Manager } from "../../manager/manager.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import type { CurrentIdentity } from "./current-identity.ts";

export interface IdentityUpdaterDeps {
  readonly identity: CurrentIdentity;
  /** Writes a new identity to disk. Called before it is used. */
  readonly save: (identity: TlsIdentity) => Promise<void>;
  /** Writes the key of a certificate request to disk. Called before the request is sent; `save` replaces it. */
  readonly saveNextKey: (privateKeyPem: string) => Promise<void>;
  /** The key from `saveNextKey` if its certificate has not arrived yet. */
  readonly loadNextKey: () => Promise<string | undefined>;
  /** The host:port of the known managers, the most likely leader first. */
  readonly managers: () => readonly string[];
  /** The manager of this node; undefined on a worker. */
  readonly manager: () => Pick<Manager, "issueForSelf"> | undefined;
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Pick<Clock, "now">;
  readonly log: Logger;
}

/**
 * Replaces the node's certificate and trusted roots. Changes run one after another, and each is on disk
 * before it is used.
 */
export class IdentityUpdater {
  readonly #deps: IdentityUpdaterDeps;
  /** Used as a plain mutex, with "" as its only key. */
  readonly #changes = new KeyedMutex();
  /**
   * The request that waits for its certificate. A retry, also after a restart, must use the same key, since
   * the manager recognises repeated requests by it.
   */
  #request: KeyAndCsr | undefined;

  constructor(deps: IdentityUpdaterDeps) {
    this.#deps = deps;
  }

  /**
   * Gets a new certificate from the leader. A manager whose certificate is not valid now issues its own when no other
   * manager does. Throws the errors of `renewCertificate`.
   */
  renew(): Promise<void> {
    return this.#changes.run("", async () => {
      const { managers, channels, clock } = this.#deps;
      const before = this.#deps.identity.current();
      this.#request ??= await this.#nextRequest();
      const request = this.#request;
      let identity: TlsIdentity;
      try {
        identity = await renewCertificate(before, request, managers(), channels, clock);
      } catch (error) {
        const selfIssued = await this.#selfIssue(before, request, error);
        if (selfIssued === undefined) throw error;
        identity = selfIssued;
      }
      await this.#saveAndActivate(identity);
      this.#request = undefined;
    });
  }

  /**
   * Adopts the root certificates (PEM) that a manager has sent, unless the node's own certificate would not
   * be valid under them.
   */
  updateTrustedRoots(rootsPem: string): Promise<void> {
    return this.#changes.run("", async () => {
      const { identity, log } = this.#deps;
      const before = identity.current();
      const rootCaPem = trustedPem(rootsPem);
      if (rootCaPem === "" || rootCaPem === trustedPem(before.rootCaPem)) return;
      if (!isTrusted(before.certificatePem, rootCaPem)) {
        log.warn(
          {},
          "the new root certificates do not cover this node's certificate; keeping the old ones",
        );
        return;
      }
      await this.#saveAndActivate({ ...before, rootCaPem });
      log.info({}, "trusted root certificates changed");
    });
  }

  // If the key of an issued certificate were lost, the node would be locked out when its old certificate expires
  // (decision 0016). So the key is stored before it is used.
  async #nextRequest(): Promise<KeyAndCsr> {
    const { loadNextKey, saveNextKey, log } = this.#deps;
    const pendingKey = await loadNextKey();
    try {
      if (pendingKey !== undefined) return createCsr(pendingKey);
    } catch (error) {
      log.warn(
        { err: errorMessage(error) },
        "the stored key for the next certificate is damaged; making a new one",
      );
    }
    const request = createKeyAndCsr();
    await saveNextKey(request.privateKeyPem);
    return request;
  }

  /** Undefined unless this is a manager whose certificate is not valid now. */
  async #selfIssue(
    before: TlsIdentity,
    { privateKeyPem, csrPem }: KeyAndCsr,
    reason: unknown,
  ): Promise<TlsIdentity | undefined> {
    const { manager, clock, log } = this.#deps;
    const ca = manager();
    const { fromMs, untilMs } = validityOf(
      readCertificate(before.certificatePem, "this node's certificate"),
    );
    const nowMs = clock.now();
    if (ca === undefined || (nowMs >= fromMs && nowMs < untilMs)) return undefined;
    const identity = identityOf(await ca.issueForSelf(csrPem), privateKeyPem, clock);
    log.warn(
      { reason: errorMessage(reason) },
      "this manager issued itself a new certificate, because its old one is not valid by its clock",
    );
    return identity;
  }

  async #saveAndActivate(identity: TlsIdentity): Promise<void> {
    await this.#deps.save(identity);
    this.#deps.identity.replace(identity);
  }
}
