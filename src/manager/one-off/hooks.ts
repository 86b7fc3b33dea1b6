import { stripVTControlCharacters } from "node:util";
import { untilAborted } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { ExecCommand } from "../../gen/skep/ExecCommand.ts";
import type { ExecOutput } from "../../gen/skep/ExecOutput.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Store } from "../../store/store.ts";
import type { StoreView } from "../../store/store-view.ts";
import { tryResolve } from "../common/resolve.ts";
import type { OneOffs } from "./one-offs.ts";

/** Of a hook's output, only so much of the end is kept. */
const outputBytesMax = 300;

/** One run of a hook: a service of the user's, whose own command the leader runs in a one-off task. */
export interface HookCall {
  /** The name of the service, from `hookName`. */
  readonly service: string;
  /** Whoever may change the service can read them, so they must hold no secret. */
  readonly variables: Readonly<Record<string, string>>;
  /** It includes the start of the task, and the pull of its image. */
  readonly timeoutMs: number;
  /** Added to those of the service, such as "node.id!=ID". A task that follows a volume ignores them. */
  readonly constraints?: readonly string[];
}

export type HookFailure =
  | { readonly kind: "missing" }
  /** The command could not be started, or its node was lost. */
  | { readonly kind: "broken"; readonly reason: string }
  | { readonly kind: "failed"; readonly exitCode: number; readonly output: string }
  | { readonly kind: "timeout"; readonly hasStarted: boolean; readonly output: string };

export type HookOutcome = { readonly kind: "done" } | HookFailure;

/** Rejects only with the signal's reason. The command is killed then, and at its time limit. */
export type RunHook = (call: HookCall, signal: AbortSignal) => Promise<HookOutcome>;

/**
 * The name to store for the service that a user has given as `flag`. A name outlasts the removal and a new deploy of its
 * service. Only an administrator's request may name a hook, because it then runs with the secrets of any stack.
 */
export function hookName(view: StoreView, flag: string, ref: string): string {
  const name = tryResolve(view, "service", ref)?.spec?.annotations?.name;
  if (name !== undefined) return name;
  throw new ClusterError(
    "INVALID_ARGUMENT",
    `${flag}: there is no service ${JSON.stringify(ref.slice(0, 100))}; create it first, with 0 replicas`,
  );
}

/** Pure: the failure as a sentence for users. */
export function describeHookFailure(
  { service, timeoutMs }: Pick<HookCall, "service" | "timeoutMs">,
  failure: HookFailure,
): string {
  const said = "output" in failure && failure.output !== "" ? `: ${failure.output}` : "";
  switch (failure.kind) {
    case "missing":
      return `the hook ${service} is no service any more: create it again, with 0 replicas`;
    case "broken":
      return `the hook ${service} could not run: ${failure.reason}`;
    case "failed":
      return `the hook ${service} has exited with code ${failure.exitCode}${said}`;
    case "timeout":
      return failure.hasStarted
        ? `the hook ${service} has not ended within ${timeoutMs / 1000} s, and was killed${said}`
        : `the hook ${service} has not started within ${timeoutMs / 1000} s: try it with "skep service run ${service}"`;
  }
}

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
    const seen = new HookOutput();
    try {
      const command = commandOf(service, call);
      const run = oneOffs.runForLeader(command, call.constraints ?? [], seen, ended.signal);
      await untilAborted(untilAborted(run, ended.signal), signal);
    } catch (error) {
      signal.throwIfAborted();
      if (ended.signal.aborted) return seen.outcome ?? seen.timeout();
      return seen.outcome ?? { kind: "broken", reason: errorMessage(error) };
    } finally {
      timer.cancel();
      ended.abort();
    }
    return seen.outcome ?? { kind: "broken", reason: "its node has sent no exit code" };
  };
}

class HookOutput {
  outcome: HookOutcome | undefined;
  #hasStarted = false;
  #end = Buffer.alloc(0);

  async write({ error, stdout, stderr, exitCode }: ExecOutput): Promise<void> {
    this.#hasStarted = true;
    this.#end = Buffer.concat([this.#end, stdout, stderr]).subarray(-outputBytesMax);
    if (error !== "") this.outcome = { kind: "broken", reason: error };
    else if (exitCode === 0) this.outcome = { kind: "done" };
    else if (exitCode) this.outcome = { kind: "failed", exitCode, output: this.#text() };
  }

  timeout(): HookFailure {
    return { kind: "timeout", hasStarted: this.#hasStarted, output: this.#text() };
  }

  #text(): string {
    return stripVTControlCharacters(this.#end.toString())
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
