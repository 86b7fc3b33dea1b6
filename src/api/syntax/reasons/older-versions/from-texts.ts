import type { ErrorReason, TaskReasonFacts, TaskReasonKind, UpdateReasonFacts } from "../kinds.ts";

// dockerd and Skep before 0.4.0 give their reasons only as English. This is the one file that reads it. The patterns
// describe released programs, so they do not follow changes of our own messages.

const byMessage = new Map<string, TaskReasonKind>([
  ["waiting for the task that it replaces to stop", "claim"],
  ["rejected for a fault of its node", "node-fault"],
  ["assigned node no longer meets constraints", "evicted"],
]);
const pullNote = /^(pulling|unpacking) [\d.]+[kMGT]?B($|\/)/;

/** Errors have had reasons since 0.5.0. Older clients match these texts, so our daemon keeps them too. */
const refusals: readonly [ErrorReason, RegExp][] = [
  ["unknown-route", /^page not found/],
  ["unknown-filter", /invalid filter/i],
  ["unsupported-field", /not supported by this daemon/],
  ["no-releases", /version of Skep without releases/],
  ["no-address", /could not (find the system's|choose an) IP address/],
  ["no-volume", /no node has a volume/],
  ["out-of-date", /out of sequence/],
  ["in-use", /in use/],
];

/** Pure: the reason of an error of the API that has none of its own. */
export function errorReasonFromText(message: string): ErrorReason | undefined {
  return refusals.find(([, pattern]) => pattern.test(message))?.[0];
}

/** Pure: the reason of a task that has none of its own. `state` may have either case. */
export function taskReasonFromTexts(
  state: string,
  message: string,
  err: string,
): TaskReasonFacts | undefined {
  const marked = byMessage.get(message);
  if (marked !== undefined) return { kind: marked };
  const pull = pullNote.test(message) ? message : err;
  if (pullNote.test(pull)) return { kind: pull.endsWith("stalled") ? "pull-stalled" : "pulling" };
  if (message.startsWith("warning: ")) return { kind: "warning" };
  return err === "" ? undefined : fromError(state.toLowerCase(), err);
}

/** Pure: the reason of an update that has none of its own. */
export function updateReasonFromText(message: string): UpdateReasonFacts | undefined {
  if (/paused on request$|^manually/.test(message))
    return { kind: "on-request", taskId: "", detail: "" };
  const [, wait] = /^update in progress: (.+)/.exec(message) ?? [];
  if (wait !== undefined) {
    return {
      kind: wait.includes("service resume") ? "canary" : "traffic",
      taskId: "",
      detail: wait,
    };
  }
  const [, taskId, detail = ""] = /\btask (\w+)(?:$|:| answered (.*))/.exec(message) ?? [];
  if (taskId === undefined) return undefined;
  return { kind: detail === "" ? "task-failed" : "bad-answers", taskId, detail };
}

function fromError(state: string, err: string): TaskReasonFacts | undefined {
  if (state === "failed" || state === "rejected") return undefined;
  if (/^volume \S+ is (moving to|being restored on) /.test(err)) return { kind: "volume-transfer" };
  if (err.startsWith("the host path /")) return { kind: "host-path" };
  if (/\bvolumes? \S/.test(err)) return { kind: "volume" };
  if (state === "new") {
    return {
      kind: "allocation",
      fullSubnets: /: no free address in ([^,]+),/.exec(err)?.[1]?.split(" or "),
    };
  }
  if (state === "pending") return { kind: "no-node" };
  return state === "preparing" || state === "starting" ? { kind: "node-wait" } : undefined;
}
