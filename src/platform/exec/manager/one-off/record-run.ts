import { must } from "../../../../base/assert.ts";
import type { ExecCommand } from "../../../../gen/skep/ExecCommand.ts";
import type { Run } from "../../../../gen/skep/Run.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { resolve } from "../../../../manager/common/resolve.ts";
import { newRun, runsOf, withRuns } from "../../../../model/runs/run-history.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";

/** A run records at most so many characters of its command, because each write of its service repeats them. */
const commandLengthMax = 500;

/** Records the run of a one-off command, in the transaction that creates its task. */
export function recordOneOffRun(
  tx: Transaction,
  command: ExecCommand,
  taskId: string,
  nowMs: number,
): Run {
  const request = must(command.oneOff, "the request for a task");
  const service = resolve(tx, "service", request.serviceId);
  const run = {
    ...newRun(service, { nowMs, cause: "RUN_BY_USER", author: request.author }),
    oneOff: {
      taskId,
      command: shortened([...request.entrypoint, ...command.args]),
      isDetached: request.isDetached ?? false,
    },
  };
  tx.update("service", withRuns(service, [...runsOf(service), run]));
  return run;
}

/** The run of a one-off task, with its service. Undefined for a hook, and after the service was removed. */
export function findOneOffRun(
  view: StoreView,
  taskId: string,
): { readonly service: Service; readonly run: Run } | undefined {
  const service = view.get("service", view.get("task", taskId)?.spec?.oneOff?.serviceId ?? "");
  const run = service && runsOf(service).find(({ oneOff }) => oneOff?.taskId === taskId);
  return service && run && { service, run };
}

function shortened(words: readonly string[]): string[] {
  const result: string[] = [];
  let room = commandLengthMax;
  for (const word of words) {
    if (word.length >= room) return [...result, `${word.slice(0, room)}…`];
    result.push(word);
    room -= word.length + 1;
  }
  return result;
}
