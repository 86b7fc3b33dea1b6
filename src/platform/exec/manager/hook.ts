import { invalidArgument } from "../../../base/errors.ts";
import { tryResolve } from "../../../manager/common/resolve.ts";
import type { StoreView } from "../../../store/store-view.ts";

/** One invocation of a hook. A hook is a user-defined service whose command the leader runs in a one-off task. */
export interface HookCall {
  /** The name of the service, from `hookName`. */
  readonly service: string;
  /** Environment variables. They must not contain secrets, because anyone who may edit the service can read them. */
  readonly variables: Readonly<Record<string, string>>;
  /** Includes pulling the image and starting the task. */
  readonly timeoutMs: number;
  /** Extra placement constraints, such as "node.id!=ID". Ignored if the task is pinned to a volume's node. */
  readonly constraints?: readonly string[];
}

export type HookFailure =
  | { readonly kind: "missing" }
  /** The command could not be started, or its node was lost. */
  | { readonly kind: "broken"; readonly reason: string }
  | { readonly kind: "failed"; readonly exitCode: number; readonly output: string }
  | { readonly kind: "timeout"; readonly hasStarted: boolean; readonly output: string };

export type HookOutcome = { readonly kind: "done" } | HookFailure;

/** Only rejects when the signal is aborted. The command is killed on abort and on timeout. */
export type RunHook = (call: HookCall, signal: AbortSignal) => Promise<HookOutcome>;

/**
 * Resolves the service passed in `flag` to its name. The name is stored because, unlike the id, it survives removing
 * and redeploying the service. Only administrators may configure a hook, since it can run with any stack's secrets.
 */
export function hookName(view: StoreView, flag: string, ref: string): string {
  const name = tryResolve(view, "service", ref)?.spec?.annotations?.name;
  if (name !== undefined) return name;
  throw invalidArgument(
    `${flag}: there is no service ${JSON.stringify(ref.slice(0, 100))}; create it first, with 0 replicas`,
  );
}

/**
 * Returns a warning if the hook's service has been removed, otherwise "". This alerts users before the hook is needed.
 */
export function missingHookText(view: StoreView, name: string): string {
  const service = view.byName("service", name);
  if (name === "" || (service !== undefined && !service.pendingDelete)) return "";
  return describeHookFailure({ service: name, timeoutMs: 0 }, { kind: "missing" });
}

/** Formats a hook failure for users. */
export function describeHookFailure(
  { service, timeoutMs }: Pick<HookCall, "service" | "timeoutMs">,
  failure: HookFailure,
): string {
  const outputSuffix = "output" in failure && failure.output !== "" ? `: ${failure.output}` : "";
  switch (failure.kind) {
    case "missing":
      return `the hook ${service} is no service any more: create it again, with 0 replicas`;
    case "broken":
      return `the hook ${service} could not run: ${failure.reason}`;
    case "failed":
      return `the hook ${service} has exited with code ${failure.exitCode}${outputSuffix}`;
    case "timeout":
      return failure.hasStarted
        ? `the hook ${service} has not ended within ${timeoutMs / 1000} s, and was killed${outputSuffix}`
        : `the hook ${service} has not started within ${timeoutMs / 1000} s: try it with "skep service run ${service}"`;
  }
}
