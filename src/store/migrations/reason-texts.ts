import type {
  TaskReasonInfo,
  TaskReasonKind,
  UpdateReasonInfo,
} from "../../api/syntax/reasons/kinds.ts";

// The status texts that versions before 0.4.0 stored. Do not update the patterns when our own messages change.

const byMessage = new Map<string, TaskReasonKind>([
  ["waiting for the task that it replaces to stop", "claim"],
  ["rejected for a fault of its node", "node-fault"],
  ["assigned node no longer meets constraints", "evicted"],
]);
const pullNote = /^(pulling|unpacking) [\d.]+[kMGT]?B($|\/)/;

/** Infers the reason of a task that has no structured reason. `state` is case-insensitive. */
export function taskReasonFromTexts(
  state: string,
  message: string,
  err: string,
): TaskReasonInfo | undefined {
  const kind = byMessage.get(message);
  if (kind !== undefined) return { kind };
  // Pull progress may be in the message or in the error text.
  const pull = pullNote.test(message) ? message : err;
  if (pullNote.test(pull)) return { kind: pull.endsWith("stalled") ? "pull-stalled" : "pulling" };
  if (message.startsWith("warning: ")) return { kind: "warning" };
  return err === "" ? undefined : fromError(state.toLowerCase(), err);
}

/** Infers the reason of an update that has no structured reason. */
export function updateReasonFromText(message: string): UpdateReasonInfo | undefined {
  if (/paused on request$|^manually/.test(message))
    return { kind: "on-request", taskId: "", detail: "" };
  const [, waitText] = /^update in progress: (.+)/.exec(message) ?? [];
  if (waitText !== undefined) {
    return {
      kind: waitText.includes("service resume") ? "canary" : "traffic",
      taskId: "",
      detail: waitText,
    };
  }
  const [, taskId, detail = ""] = /\btask (\w+)(?:$|:| answered (.*))/.exec(message) ?? [];
  if (taskId === undefined) return undefined;
  return { kind: detail === "" ? "task-failed" : "bad-answers", taskId, detail };
}

function fromError(state: string, err: string): TaskReasonInfo | undefined {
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
