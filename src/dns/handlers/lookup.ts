import { setStarvationAwareTimer } from "../../base/async/starvation-aware-timer.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import type { Channel, OpenChannel, Transport } from "../sockets/upstream-channel.ts";
import { hasAnswers, isResponseTo, isServerFailure, isTruncated } from "../wire.ts";
import { chooseResponse, type Outcome } from "./choose-response.ts";
import type { ForwardSettings, UpstreamServer } from "./forward-settings.ts";
import type { HealthChecks } from "./health-checks.ts";

/** A server that fails its health check still gets this time, because it may have just come back. */
const headStartMs = 300;
/** Timeouts run in steps, so that after a stall of this process, responses that have already arrived are read first. */
const timerSteps = 2;

/** A query as it goes to the servers. */
export interface LookupRequest {
  readonly settings: ForwardSettings;
  readonly packet: Buffer;
  readonly id: number;
  readonly question: Buffer;
  /** The one that the client has used. */
  readonly transport: Transport;
}

interface LookupDeps {
  readonly open: OpenChannel;
  readonly health: HealthChecks;
  readonly clock: Clock;
}

/** The exchange with one server. */
interface Exchange extends UpstreamServer {
  outcome: Outcome;
  channel?: Channel;
  resendTimer?: Timer;
  /** The response over UDP, while its records are fetched by TCP. */
  truncated?: Buffer;
}

/** Forwards one query: asks the servers in order, sends again, and listens to all of them until the deadline. */
export class Lookup {
  readonly #request: LookupRequest;
  readonly #deps: LookupDeps;
  readonly #exchanges: readonly Exchange[];
  readonly #timers: Timer[] = [];
  #resolve: (response: Buffer | undefined) => void = () => {};

  constructor(request: LookupRequest, deps: LookupDeps) {
    this.#request = request;
    this.#deps = deps;
    this.#exchanges = request.settings.servers.map(({ address, timeoutMs }) => ({
      address,
      timeoutMs,
      outcome: "pending",
    }));
  }

  /** Resolves with the response, or with undefined if there is none. Call it once. */
  run(): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      this.#resolve = resolve;
      this.#after(this.#request.settings.deadlineMs, () => {
        const response = chooseResponse(this.#exchanges.map(finalOutcome));
        this.#finish(typeof response === "string" ? undefined : response);
      });
      this.#ask(this.#exchanges[0]);
      this.#decide();
    });
  }

  #ask(exchange: Exchange | undefined): void {
    if (exchange === undefined || exchange.channel !== undefined) return;
    const { address, timeoutMs } = exchange;
    const { packet, transport, settings } = this.#request;
    const { isTcpOnly, resendMs } = settings;
    const { health, clock } = this.#deps;
    const next = this.#nextOf(exchange);
    // Probes use UDP, and are of no use for the last server.
    const checksHealth = next !== undefined && !isTcpOnly;
    const skipIfDown = () => {
      if (exchange.outcome !== "pending" || !health.isDown(address, timeoutMs)) return;
      health.probeWith(address, packet);
      this.#ask(next);
      this.#record(exchange, "down");
    };
    const resend = () => {
      exchange.resendTimer = clock.setTimer(resendMs, resend);
      exchange.channel?.resend(packet);
      this.#ask(next);
      if (!checksHealth) return;
      health.start(address);
      skipIfDown();
    };
    this.#connect(exchange, isTcpOnly ? "tcp" : transport);
    exchange.resendTimer = clock.setTimer(resendMs, resend);
    if (checksHealth && health.isDown(address, timeoutMs)) this.#after(headStartMs, skipIfDown);
    this.#after(timeoutMs, () => {
      if (isListening(exchange)) this.#record(exchange, exchange.truncated ?? "overdue");
    });
  }

  #connect(exchange: Exchange, transport: Transport): void {
    const { packet, id, question, settings } = this.#request;
    exchange.channel?.close();
    exchange.channel = this.#deps.open(exchange.address, transport, {
      onPacket: (response) => {
        if (!isResponseTo(response, id, question)) return;
        this.#deps.health.recordResponse(exchange.address, packet);
        const mayComplete =
          this.#request.transport === "udp" &&
          transport === "udp" &&
          exchange.outcome === "pending";
        if (mayComplete && isTruncated(response) && !hasAnswers(response))
          return this.#complete(exchange, response);
        const isIncomplete = this.#request.transport === "tcp" && isTruncated(response);
        this.#end(exchange, isIncomplete && transport === "udp" ? "unreachable" : response);
      },
      onError: () => {
        // Some home routers serve only UDP.
        if (transport === "tcp" && !settings.isTcpOnly) this.#connect(exchange, "udp");
        else this.#end(exchange, "unreachable");
      },
    });
    exchange.channel.send(packet);
  }

  /**
   * Fetches the records of an empty, truncated response by TCP, for clients that cannot do so. The truncated response is
   * used if that fails or takes long.
   */
  #complete(exchange: Exchange, truncated: Buffer): void {
    const { packet, id, question, settings } = this.#request;
    const giveUp = () => this.#end(exchange, truncated);
    close(exchange);
    exchange.truncated = truncated;
    exchange.resendTimer = this.#deps.clock.setTimer(settings.resendMs, giveUp);
    exchange.channel = this.#deps.open(exchange.address, "tcp", {
      onPacket: (response) => {
        if (isResponseTo(response, id, question)) this.#end(exchange, response);
      },
      onError: giveUp,
    });
    exchange.channel.send(packet);
  }

  #end(exchange: Exchange, outcome: Buffer | "unreachable"): void {
    close(exchange);
    if (outcome === "unreachable" || isServerFailure(outcome)) this.#ask(this.#nextOf(exchange));
    this.#record(exchange, outcome);
  }

  #record(exchange: Exchange, outcome: Outcome): void {
    exchange.outcome = outcome;
    this.#decide();
  }

  #decide(): void {
    const response = chooseResponse(this.#exchanges.map(({ outcome }) => outcome));
    if (response !== "wait") this.#finish(response === "none" ? undefined : response);
  }

  #finish(response: Buffer | undefined): void {
    for (const timer of this.#timers) timer.cancel();
    for (const exchange of this.#exchanges) close(exchange);
    this.#resolve(response);
  }

  #nextOf(exchange: Exchange): Exchange | undefined {
    return this.#exchanges[this.#exchanges.indexOf(exchange) + 1];
  }

  #after(delayMs: number, fn: () => void): void {
    this.#timers.push(setStarvationAwareTimer(this.#deps.clock, delayMs, timerSteps, fn));
  }
}

function isListening({ outcome }: Exchange): boolean {
  return typeof outcome === "string" && outcome !== "unreachable";
}

function finalOutcome(exchange: Exchange): Outcome {
  return isListening(exchange) ? "unreachable" : exchange.outcome;
}

function close({ channel, resendTimer }: Exchange): void {
  resendTimer?.cancel();
  channel?.close();
}
