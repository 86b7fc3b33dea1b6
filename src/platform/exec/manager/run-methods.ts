import { must } from "../../../base/assert.ts";
import { sleep } from "../../../base/clock.ts";
import { ClusterError } from "../../../base/errors.ts";
import { newId } from "../../../base/ids.ts";
import { required, resolve } from "../../../manager/common/resolve.ts";
import { guardedUpdate } from "../../../manager/control/guarded-update.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { useFeature } from "../../../manager/features/use-feature.ts";
import { askForRun, cancelRun } from "../../../manager/orchestrator/runs/run-requests.ts";
import { detachedRuns } from "../../../model/features/features.ts";
import { isOpen, runNameOf, runsOf, withRun } from "../../../model/runs/run-history.ts";
import { planOneOff, waitsForVolumes } from "./one-off/plan-task.ts";
import { recordOneOffRun } from "./one-off/record-run.ts";
import { detachedTasks } from "./runs/run-reconciler.ts";

/** More detached commands than this are refused. */
const detachedMax = 128;
/** How long to wait for the volumes of a new service, which are recorded asynchronously. It fits into one call. */
const volumesWait = { timeoutMs: 3_500, pollMs: 25 };

/** Control methods that start and cancel runs. Runs are read as part of their services. */
export function runMethods(
  deps: ControlDeps,
): Pick<ControlMethods, "triggerRun" | "startDetachedRun" | "cancelRun"> {
  const { store, clock, random } = deps;
  return {
    triggerRun: (request) =>
      guardedUpdate(deps, request, (tx) => {
        const before = resolve(tx, "service", request.ref);
        const warnings = askForRun(tx, before, { nowMs: clock.now(), author: request.author });
        const service = resolve(tx, "service", before.id);
        return { name: runNameOf(service, must(runsOf(service).at(-1), "the run")), warnings };
      }),
    async startDetachedRun(request) {
      const oneOff = { ...required(request.oneOff ?? null, "the service"), isDetached: true };
      const command = { ...request, oneOff };
      const taskId = newId(random);
      const context = () => ({ nowMs: clock.now(), newId: () => taskId });
      const endMs = clock.monotonic() + volumesWait.timeoutMs;
      while (waitsForVolumes(store.view(), command, context()) && clock.monotonic() < endMs)
        await sleep(clock, volumesWait.pollMs);
      return await store.update((tx) => {
        if (detachedTasks(tx).length >= detachedMax) {
          const text = `${detachedMax} detached commands are running; cancel one of those in "skep job ls" first`;
          throw new ClusterError("RESOURCE_EXHAUSTED", text);
        }
        useFeature(tx, detachedRuns, "this command");
        const { task, warnings } = planOneOff(tx, command, context());
        tx.create("task", task);
        const run = recordOneOffRun(tx, command, taskId, clock.now());
        const name = runNameOf(resolve(tx, "service", oneOff.serviceId), run);
        return { name, warnings: [...warnings] };
      });
    },
    async cancelRun({ ref, runId, author }) {
      await store.update((tx) => {
        const service = resolve(tx, "service", ref);
        const run = runsOf(service).find(({ id }) => id === runId);
        if (run === undefined) {
          const name = runNameOf(service, { id: runId });
          throw new ClusterError("NOT_FOUND", `run ${name} not found`);
        }
        if (!isOpen(run) || run.stopReason !== "") return;
        const stopReason = `${author || "a user"} cancelled it`;
        if (run.oneOff) tx.update("service", withRun(service, { ...run, stopReason }));
        else cancelRun(tx, service, stopReason);
      });
      return {};
    },
  };
}
