import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { HostProblem } from "../../../../network/firewall/describe-refusal.ts";
import { listReplacedBinaries } from "./haproxy/replaced-code.ts";
import { renewalProblem } from "./plans/problems.ts";

const pollMs = 10_000;
/** dpkg replaces files one at a time, so wait until the list of replaced files has been stable for this long. */
const settleMs = 2_000;

export interface UpgradeReloaderDeps {
  readonly onRenewed: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Reloads HAProxy after its binary or libraries are upgraded. A reload makes the master process re-exec itself. */
export class UpgradeReloader {
  readonly #deps: UpgradeReloaderDeps;
  #nextPollAtMs = 0;
  #replaced: readonly string[] = [];
  #problems: readonly HostProblem[] = [];

  constructor(deps: UpgradeReloaderDeps) {
    this.#deps = deps;
  }

  get problems(): readonly HostProblem[] {
    return this.#problems;
  }

  /** `pid` is the current worker. `reload` must leave it running if the new binary rejects the configuration. */
  async reloadIfUpgraded(pid: string, reload: () => Promise<void>): Promise<void> {
    const { clock, log, onRenewed } = this.#deps;
    if (clock.monotonic() < this.#nextPollAtMs) return;
    const files = await listReplacedBinaries(pid);
    const isSettled = isDeepStrictEqual(files, this.#replaced);
    this.#replaced = files;
    this.#nextPollAtMs = clock.monotonic() + (isSettled ? pollMs : settleMs);
    if (files.length === 0) this.#problems = [];
    if (files.length === 0 || !isSettled) return;
    try {
      await reload();
      this.#replaced = [];
      this.#problems = [];
      log.info({ files }, "renewed the proxy after an update");
      onRenewed();
    } catch (error) {
      const err = errorMessage(error);
      if (this.#problems.length === 0) log.error({ files, err }, "cannot renew the proxy");
      this.#problems = [renewalProblem(err)];
    }
  }
}
