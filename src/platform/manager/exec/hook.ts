import { invalidArgument } from "../../../base/errors.ts";
import { tryResolve } from "../../../manager/common/resolve.ts";
import type { StoreView } from "../../../store/store-view.ts";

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
  throw invalidArgument(
    `${flag}: there is no service ${JSON.stringify(ref.slice(0, 100))}; create it first, with 0 replicas`,
  );
}

/** Pure: a sentence if the service of a hook has been removed, and otherwise "". Its next run would show that too late. */
export function missingHookText(view: StoreView, name: string): string {
  const service = view.byName("service", name);
  if (name === "" || (service !== undefined && !service.pendingDelete)) return "";
  return describeHookFailure({ service: name, timeoutMs: 0 }, { kind: "missing" });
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
