import { failedPrecondition } from "../../../base/errors.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { Webhook } from "../../../gen/skep/Webhook.ts";
import { required, resolve } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { heldIn, releaseJobsAndAlerts } from "../../../manager/recovery/hold.ts";
import { toTimestamp } from "../../../model/time.ts";
import { saveHeartbeatError } from "./alerts/heartbeat.ts";
import { callHeartbeat, postMessage } from "./alerts/post-message.ts";
import { nextWebhook, noWebhook, withoutSecret } from "./alerts/webhook-setting.ts";
import { listProblems } from "./detection/find-problems.ts";
import {
  coveredProblems,
  nextSilences,
  requestedProblems,
  silencesOf,
} from "./detection/silences.ts";

type Methods =
  | "resumeSwarm"
  | "listProblems"
  | "setSilence"
  | "listFailures"
  | `${"get" | "set" | "unset" | "test"}Webhook`;

/** Control methods for the cluster's problems, its webhook, and the failures of services. */
export function problemMethods({
  store,
  readBarrier,
  clock,
  proxies,
}: ControlDeps & { readonly proxies?: Proxies | undefined }): Pick<ControlMethods, Methods> {
  const redactedWebhook = () => {
    const webhook = store.view().cluster()?.webhook;
    if (!webhook) throw noWebhook();
    return { webhook: withoutSecret(webhook) };
  };
  const sendTestMessage = async (target: Webhook): Promise<void> => {
    const note = "this is a test; problems of the swarm will be told here";
    const clusterId = store.view().cluster()?.id ?? "";
    const message = { begun: [], over: [], note, isTest: true, clusterId };
    const error = await postMessage(target, message, { clock, proxies });
    if (error !== "") {
      throw failedPrecondition(`the webhook took no message: ${error}`);
    }
    await store.update((tx) => {
      const cluster = tx.cluster();
      if (cluster?.webhook?.url !== target.url) return;
      const webhook = { ...cluster.webhook, error, deliveredAt: toTimestamp(clock.now()) };
      tx.update("cluster", { ...cluster, webhook });
    });
  };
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
    async getWebhook() {
      await readBarrier();
      return redactedWebhook();
    },
    async setWebhook(request) {
      return await store.update((tx) => {
        const { webhook: current, ...cluster } = required(tx.cluster() ?? null, "the cluster");
        const webhook = nextWebhook(current ?? undefined, request);
        const hasAnyUrl = webhook.url || webhook.heartbeatUrl;
        tx.update("cluster", hasAnyUrl ? { ...cluster, webhook } : cluster);
        return { webhook: withoutSecret(webhook) };
      });
    },
    async unsetWebhook() {
      await store.update((tx) => {
        const { webhook, ...cluster } = required(tx.cluster() ?? null, "the cluster");
        if (webhook) tx.update("cluster", cluster);
      });
      return { webhook: null };
    },
    async resumeSwarm() {
      await readBarrier();
      return await store.update((tx) => {
        const held = heldIn(tx) ?? { jobs: [], alerts: false, heartbeat: false };
        releaseJobsAndAlerts(tx);
        return held;
      });
    },
    async testWebhook() {
      await readBarrier();
      const target = store.view().cluster()?.webhook;
      if (!target) throw noWebhook();
      if (target.url) await sendTestMessage(target);
      if (!target.heartbeatUrl) return redactedWebhook();
      const heartbeatError = await callHeartbeat(target.heartbeatUrl, { clock, proxies });
      await saveHeartbeatError(store, target.heartbeatUrl, heartbeatError);
      if (heartbeatError)
        throw failedPrecondition(`the heartbeat URL took no call: ${heartbeatError}`);
      return redactedWebhook();
    },
  };
}
