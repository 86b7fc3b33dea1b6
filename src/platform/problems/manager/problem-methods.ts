import { required, resolve } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { heldIn, releaseJobsAndAlerts } from "../../../manager/recovery/hold.ts";
import { listProblems } from "./detection/find-problems.ts";
import {
  coveredProblems,
  nextSilences,
  requestedProblems,
  silencesOf,
} from "./detection/silences.ts";

type Methods = "resumeSwarm" | "listProblems" | "setSilence" | "listFailures";

/** Control methods for the cluster's problems, and the failures of services. */
export function problemMethods({
  store,
  readBarrier,
  clock,
}: ControlDeps): Pick<ControlMethods, Methods> {
  return {
    async listProblems() {
      await readBarrier();
      const silences = { list: silencesOf(store.view(), clock.now()) };
      return { problems: await listProblems(store.view(), clock), silences };
    },
    async setSilence(request) {
      await readBarrier();
      const requested = requestedProblems(request, await listProblems(store.view(), clock));
      await store.update((tx) => {
        const list = nextSilences(silencesOf(tx, clock.now()), request, clock.now(), requested);
        tx.update("cluster", {
          ...required(tx.cluster() ?? null, "the cluster"),
          silences: { list },
        });
      });
      const silences = { list: silencesOf(store.view(), clock.now()) };
      const problems = await listProblems(store.view(), clock);
      return { problems: coveredProblems(store.view(), request, problems), silences };
    },
    async listFailures({ ref }) {
      await readBarrier();
      return resolve(store.view(), "service", ref).failures ?? { records: [] };
    },
    async resumeSwarm() {
      await readBarrier();
      return await store.update((tx) => {
        const held = heldIn(tx) ?? { jobs: [], alerts: false, heartbeat: false };
        releaseJobsAndAlerts(tx);
        return held;
      });
    },
  };
}
