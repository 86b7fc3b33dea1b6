import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { HostProblem } from "../../../network/firewall/describe-refusal.ts";
import { replacedCode } from "./haproxy/replaced-code.ts";
import { renewalProblem } from "./plans/problems.ts";

const lookMs = 10_000;
/** dpkg replaces one file after the other, so the list must have stayed the same for this time. */
const settleMs = 2_000;

export interface RenewalDeps {
  readonly onRenewed: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Reloads HAProxy after an update of its program or libraries. At a reload, its first process executes itself anew. */
export class Renewal {
  readonly #deps: RenewalDeps;
  #lookAtMs = 0;
  #replaced: readonly string[] = [];
  #problems: readonly HostProblem[] = [];

  constructor(deps: RenewalDeps) {
    this.#deps = deps;
  }

  get problems(): readonly HostProblem[] {
    return this.#problems;
  }

  /** `pid` is that of the current worker. `reload` must leave it alone if the new program refuses the files. */
  async follow(pid: string, reload: () => Promise<void>): Promise<void> {
    const { clock, log, onRenewed } = this.#deps;
    if (clock.monotonic() < this.#lookAtMs) return;
    const files = await replacedCode(pid);
    const isSettled = isDeepStrictEqual(files, this.#replaced);
    this.#replaced = files;
    this.#lookAtMs = clock.monotonic() + (isSettled ? lookMs : settleMs);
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
