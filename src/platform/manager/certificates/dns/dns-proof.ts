import { createHash } from "node:crypto";
import { retry } from "../../../../base/async/retry.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { DnsRecord } from "../../../../gen/skep/DnsRecord.ts";
import type { DnsSpec } from "../../../../gen/skep/DnsSpec.ts";
import { describeHookFailure, type RunHook } from "../../exec/hook.ts";
import { AcmeFailure } from "../acme-failure.ts";
import { askServer } from "./ask-server.ts";
import { hostResolvers } from "./host-resolvers.ts";
import { findPlace, findText, type Lookup, type Place } from "./zone.ts";

export interface DnsDeps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly runHook: RunHook;
  /** Asks by the network unless it is given. */
  readonly askServer?: typeof askServer;
}

/** A host, and the record that may be set for it. */
export interface ProvenHost {
  readonly host: string;
  readonly record: DnsRecord | null;
  keep(record: DnsRecord | null): Promise<void>;
}

const hookTimeoutMs = 120_000;
/** After this time the attempt makes room for other names. The record stays for the next one. */
const spreadMsMax = 120_000;
const pollMs = 2_000;
/** An address of a provider stands for servers in many places, of which the leader sees only one. */
const settleMs = 5_000;
/** After so many failures a record stays. It does no harm, and further attempts would hold up the name's next order. */
const removalsMax = 3;
const removalPauseMs = 5_000;

/** Pure: the name of a host's TXT record. A wildcard shares it with its domain. */
export function challengeNameOf(host: string): string {
  return `_acme-challenge.${host.replace(/^\*\./, "")}`;
}

/** Proves one host by DNS-01 (RFC 8555 §8.4). A record is stored before it is set, so that any leader can remove it. */
export class DnsProof {
  readonly #proven: ProvenHost;
  readonly #deps: DnsDeps;
  readonly #signal: AbortSignal;

  constructor(proven: ProvenHost, deps: DnsDeps, signal: AbortSignal) {
    this.#proven = proven;
    this.#deps = deps;
    this.#signal = signal;
  }

  /** Resolves when the zone's servers have the record. Throws AcmeFailure. */
  async add({ hook, resolver }: DnsSpec, keyAuthorization: string): Promise<void> {
    const { clock, askServer: ask = askServer } = this.#deps;
    const { host, record: former } = this.#proven;
    const lookup: Lookup = {
      resolvers: resolver === "" ? await hostResolvers() : [resolver],
      ask: (question) => ask(question, clock, this.#signal),
    };
    const place = await findPlace(challengeNameOf(host), lookup);
    const value = createHash("sha256").update(keyAuthorization).digest("base64url");
    const record = { hook, name: place.name, zone: place.zone, value };
    if (former?.name !== record.name || former.value !== value) await this.remove();
    await this.#proven.keep(record);
    if ((await findText(place, value, lookup)).having.length === 0) {
      const failure = await this.#run("add", record);
      if (failure !== undefined) throw new AcmeFailure("passing", failure);
    }
    await this.#awaitSpread(place, record, lookup);
  }

  async remove(): Promise<void> {
    const { record } = this.#proven;
    if (record === null) return;
    const { clock, log } = this.#deps;
    const pace = { clock, pauseMs: removalPauseMs, attemptsMax: removalsMax, signal: this.#signal };
    const attempt = async () => {
      const failure = await this.#run("remove", record);
      if (failure !== undefined) throw new Error(failure);
    };
    await retry(attempt, pace).catch((error: unknown) => {
      this.#signal.throwIfAborted();
      log.warn({ record: record.name, err: errorMessage(error) }, "a TXT record of ACME stays");
    });
    await this.#proven.keep(null);
  }

  async #awaitSpread(
    place: Place,
    { hook, name, value }: DnsRecord,
    lookup: Lookup,
  ): Promise<void> {
    const { clock } = this.#deps;
    const untilMs = clock.monotonic() + spreadMsMax;
    for (;;) {
      const { lacking } = await findText(place, value, lookup);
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

  /** Resolves with what went wrong, if anything. */
  async #run(action: "add" | "remove", record: DnsRecord): Promise<string | undefined> {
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
