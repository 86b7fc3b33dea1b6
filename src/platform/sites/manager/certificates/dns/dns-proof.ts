import { createHash } from "node:crypto";
import { retry } from "../../../../../base/async/retry.ts";
import { type Clock, sleep } from "../../../../../base/clock.ts";
import { errorMessage } from "../../../../../base/errors.ts";
import type { Logger } from "../../../../../base/log.ts";
import type { DnsRecord } from "../../../../../gen/skep/DnsRecord.ts";
import type { DnsSpec } from "../../../../../gen/skep/DnsSpec.ts";
import { describeHookFailure, type RunHook } from "../../../../exec/manager/hook.ts";
import { AcmeFailure } from "../acme-failure.ts";
import { askServer } from "./ask-server.ts";
import { hostResolvers } from "./host-resolvers.ts";
import {
  checkTxtPropagation,
  findRecordLocation,
  type Lookup,
  type RecordLocation,
} from "./zone.ts";

export interface DnsDeps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly runHook: RunHook;
  /** Overrides the function that sends DNS queries. */
  readonly askServer?: typeof askServer;
}

/** The host being validated, and its stored TXT record, if any. */
export interface DnsChallengeTarget {
  readonly host: string;
  readonly record: DnsRecord | null;
  saveRecord(record: DnsRecord | null): Promise<void>;
}

const hookTimeoutMs = 120_000;
/** After this long, the attempt yields to other host names. The record is left in place for the next attempt. */
const propagationTimeoutMs = 120_000;
const pollMs = 2_000;
/**
 * Extra wait after propagation: one address of a DNS provider is served from many locations, and the leader sees only
 * one.
 */
const settleMs = 5_000;
/** Give up removing a record after this many failures. It is harmless, and more retries would delay the next order. */
const removalsMax = 3;
const removalDelayMs = 5_000;

/** The name of a host's TXT record. A wildcard uses the same name as its base domain. */
export function challengeNameOf(host: string): string {
  return `_acme-challenge.${host.replace(/^\*\./, "")}`;
}

/**
 * Solves the DNS-01 challenge for one host (RFC 8555 §8.4) by running the user's DNS hook. The TXT record is saved in
 * the store before it is created, so that a later leader can clean it up.
 */
export class DnsProof {
  readonly #target: DnsChallengeTarget;
  readonly #deps: DnsDeps;
  readonly #signal: AbortSignal;

  constructor(target: DnsChallengeTarget, deps: DnsDeps, signal: AbortSignal) {
    this.#target = target;
    this.#deps = deps;
    this.#signal = signal;
  }

  /** Resolves when the zone's servers have the record. Throws an AcmeFailure of the transient kind, "passing". */
  async add({ hook, resolver }: DnsSpec, keyAuthorization: string): Promise<void> {
    const { clock, askServer: ask = askServer } = this.#deps;
    const { host, record: previous } = this.#target;
    const lookup: Lookup = {
      resolvers: resolver === "" ? await hostResolvers() : [resolver],
      ask: (question) => ask(question, clock, this.#signal),
    };
    const location = await findRecordLocation(challengeNameOf(host), lookup);
    const value = createHash("sha256").update(keyAuthorization).digest("base64url");
    const record = { hook, name: location.name, zone: location.zone, value };
    if (previous?.name !== record.name || previous.value !== value) await this.remove();
    await this.#target.saveRecord(record);
    const { having: serversWithRecord } = await checkTxtPropagation(location, value, lookup);
    // An earlier attempt may have created the record already.
    if (serversWithRecord.length === 0) {
      const failure = await this.#runHook("add", record);
      if (failure !== undefined) throw new AcmeFailure("passing", failure);
    }
    await this.#waitForPropagation(location, record, lookup);
  }

  async remove(): Promise<void> {
    const { record } = this.#target;
    if (record === null) return;
    const { clock, log } = this.#deps;
    const retryOptions = {
      clock,
      delayMs: removalDelayMs,
      attemptsMax: removalsMax,
      signal: this.#signal,
    };
    const attempt = async () => {
      const failure = await this.#runHook("remove", record);
      if (failure !== undefined) throw new Error(failure);
    };
    await retry(attempt, retryOptions).catch((error: unknown) => {
      this.#signal.throwIfAborted();
      log.warn({ record: record.name, err: errorMessage(error) }, "a TXT record of ACME stays");
    });
    await this.#target.saveRecord(null);
  }

  async #waitForPropagation(
    location: RecordLocation,
    { hook, name, value }: DnsRecord,
    lookup: Lookup,
  ): Promise<void> {
    const { clock } = this.#deps;
    const untilMs = clock.monotonic() + propagationTimeoutMs;
    for (;;) {
      const { lacking } = await checkTxtPropagation(location, value, lookup);
      if (lacking.length === 0) return await sleep(clock, settleMs, this.#signal);
      if (clock.monotonic() >= untilMs) {
        throw new AcmeFailure(
          "passing",
          `the TXT record ${name} has not reached ${lacking.join(", ")}: check the hook ${hook}, or give --dns-resolver if the authority asks other servers`,
        );
      }
      await sleep(clock, pollMs, this.#signal);
    }
  }

  /** Returns an error message, or undefined on success. */
  async #runHook(action: "add" | "remove", record: DnsRecord): Promise<string | undefined> {
    const variables = {
      SKEP_DNS_ACTION: action,
      SKEP_DNS_NAME: record.name,
      SKEP_DNS_VALUE: record.value,
      SKEP_DNS_ZONE: record.zone,
    };
    const call = { service: record.hook, variables, timeoutMs: hookTimeoutMs };
    const outcome = await this.#deps.runHook(call, this.#signal);
    return outcome.kind === "done" ? undefined : describeHookFailure(call, outcome);
  }
}
