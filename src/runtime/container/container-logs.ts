import { join } from "node:path";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { type LogConfig, logLimits, withLogDefaults } from "../../model/containers/log-config.ts";
import { isSentByConmon } from "../logs/forward/conmon-journal.ts";
import { LogForwarder } from "../logs/forward/log-forwarder.ts";
import { logTargetOf } from "../logs/forward/log-target.ts";
import type { LogSource } from "../logs/log-files.ts";
import { LogRotator } from "../logs/log-rotator.ts";
import { LogSearches } from "../logs/search/log-searches.ts";
import type { Container } from "./container.ts";

/** Rotates the logs of all containers, and forwards those that have the driver syslog or journald. */
export class ContainerLogs {
  /** Shared, so that one concurrency limit applies to all log searches on this node. */
  readonly searches = new LogSearches();
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #defaults: LogConfig | undefined;
  readonly #rotators = new Map<string, LogRotator>();
  readonly #forwarders = new Map<string, LogForwarder>();

  constructor(clock: Clock, log: Logger, defaults: LogConfig | undefined) {
    this.#defaults = defaults;
    this.#clock = clock;
    this.#log = log;
  }

  /** Completes the settings of a new container with those of the daemon. */
  withDefaults<Config extends LogConfig>(config: Config): Config {
    return { ...config, ...withLogDefaults(config, this.#defaults) };
  }

  /** The log of a container, for `readLog`. Following stops when `ended` resolves. */
  source({ folders, exited }: Container, ended: Promise<unknown> = exited): LogSource {
    return { path: folders.log, ended, clock: this.#clock };
  }

  /** Rotates and forwards the log until the container exits. Call once per run. */
  async watch(container: Container): Promise<void> {
    const { id, log: config } = container.spec;
    await Promise.all([this.#rotators.get(id)?.stop(), this.#forwarders.get(id)?.stop()]);
    // Skip a container that has never run, since its log settings may be invalid.
    if (config === undefined || container.record.process.pid === 0) return;
    const log = this.#log;
    const target = logTargetOf(container.spec, container.record.process.pid);
    if (target !== undefined && !isSentByConmon(config.driver, container.folders.log)) {
      this.#forwarders.set(id, new LogForwarder(this.source(container), target, log));
    }
    const limits = logLimits(config);
    if (limits.files === 1) return; // conmon itself limits the size of a single file.
    const rotator = new LogRotator({
      path: container.folders.log,
      controlPipe: join(container.folders.bundle, "ctl"),
      limits,
      clock: this.#clock,
      onError: (error) =>
        log.warn({ containerId: id, err: errorMessage(error) }, "could not rotate a log"),
    });
    this.#rotators.set(id, rotator);
    if (container.record.exit === undefined) rotator.start();
    void container.exited.then(() => rotator.finish());
  }

  /** Resolves when the container's folder can be removed. Output that is not forwarded yet is still sent. */
  async forget(id: string): Promise<void> {
    this.#forwarders.get(id)?.detach();
    this.#forwarders.delete(id);
    await this.#rotators.get(id)?.stop();
    this.#rotators.delete(id);
  }

  async stop(): Promise<void> {
    const parts = [...this.#rotators.values(), ...this.#forwarders.values()];
    await Promise.all(parts.map((part) => part.stop()));
  }
}
