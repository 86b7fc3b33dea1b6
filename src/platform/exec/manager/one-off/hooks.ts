import { stripVTControlCharacters } from "node:util";
import { untilAborted } from "../../../../base/async/deadline.ts";
import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { ExecCommand } from "../../../../gen/skep/ExecCommand.ts";
import type { ExecOutput } from "../../../../gen/skep/ExecOutput.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Store } from "../../../../store/store.ts";
import type { HookCall, HookFailure, HookOutcome, RunHook } from "../hook.ts";
import type { OneOffs } from "./one-offs.ts";

/** How much of the tail of a hook's output is retained. */
const outputBytesMax = 300;

/** Runs hooks (user-defined services that the leader invokes) as one-off tasks. */
export function hookRunner(
  { store, clock }: { readonly store: Pick<Store, "view">; readonly clock: Clock },
  oneOffs: Pick<OneOffs, "runForLeader">,
): RunHook {
  return async (call, signal) => {
    signal.throwIfAborted();
    const service = store.view().byName("service", call.service);
    if (service === undefined || service.pendingDelete) return { kind: "missing" };
    const ended = new AbortController();
    const timer = clock.setTimer(call.timeoutMs, () => ended.abort());
    const output = new HookOutput();
    try {
      const command = commandOf(service, call);
      const run = oneOffs.runForLeader(command, call.constraints ?? [], output, ended.signal);
      const runUntilTimeout = untilAborted(run, ended.signal);
      await untilAborted(runUntilTimeout, signal);
    } catch (error) {
      signal.throwIfAborted();
      if (ended.signal.aborted) return output.outcome ?? output.timeout();
      return output.outcome ?? { kind: "broken", reason: errorMessage(error) };
    } finally {
      timer.cancel();
      ended.abort();
    }
    return output.outcome ?? { kind: "broken", reason: "its node has sent no exit code" };
  };
}

class HookOutput {
  outcome: HookOutcome | undefined;
  #hasStarted = false;
  #tail = Buffer.alloc(0);

  async write({ error, stdout, stderr, exitCode }: ExecOutput): Promise<void> {
    this.#hasStarted = true;
    this.#tail = Buffer.concat([this.#tail, stdout, stderr]).subarray(-outputBytesMax);
    if (error !== "") this.outcome = { kind: "broken", reason: error };
    else if (exitCode === 0) this.outcome = { kind: "done" };
    else if (exitCode) this.outcome = { kind: "failed", exitCode, output: this.#text() };
  }

  timeout(): HookFailure {
    return { kind: "timeout", hasStarted: this.#hasStarted, output: this.#text() };
  }

  /** The tail of the output as one line, without terminal escapes or control characters. */
  #text(): string {
    return stripVTControlCharacters(this.#tail.toString())
      .replace(/[\s\p{C}]+/gu, " ")
      .trim();
  }
}

function commandOf({ id, specVersion }: Service, { variables }: HookCall): ExecCommand {
  return {
    oneOff: { serviceId: id, specVersion: specVersion?.index ?? 0, slot: 0, entrypoint: [] },
    env: Object.entries(variables).map(([name, value]) => `${name}=${value}`),
    taskId: "",
    args: [],
    workingDir: "",
    user: "",
    tty: false,
    privileged: false,
    openStdin: false,
    consoleSize: null,
  };
}
