import { failedPrecondition } from "../../../base/errors.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { Webhook } from "../../../gen/skep/Webhook.ts";
import { required } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { useFeature } from "../../../manager/features/use-feature.ts";
import {
  findReceiver,
  receiversOf,
  withReceiver,
  withReceivers,
} from "../../../model/alert-receivers.ts";
import { alertReceivers } from "../../../model/features/features.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { saveHeartbeatError } from "./alerts/heartbeat.ts";
import { callHeartbeat, postMessage } from "./alerts/post-message.ts";
import { stackFactsOf, unwatchedBy } from "./alerts/route-problems.ts";
import { nextWebhook, noWebhook, withoutSecret } from "./alerts/webhook-setting.ts";

type Methods = "listWebhooks" | `${"get" | "set" | "unset" | "test"}Webhook`;

/** Each has its open alerts in the cluster's object. */
const receiversMax = 20;

/** Control methods for the receivers of alerts. */
export function webhookMethods({
  store,
  readBarrier,
  clock,
  proxies,
}: ControlDeps & { readonly proxies?: Proxies | undefined }): Pick<ControlMethods, Methods> {
  const hasNamedReceivers = () => Boolean(store.view().cluster()?.receivers);
  const stored = (name: string): Webhook => {
    const webhook = findReceiver(store.view().cluster(), name);
    if (!webhook) throw noWebhook(name, hasNamedReceivers());
    return webhook;
  };
  const sendTestMessage = async (target: Webhook): Promise<void> => {
    const note = "this is a test; problems of the swarm will be told here";
    const clusterId = store.view().cluster()?.id ?? "";
    const message = { begun: [], over: [], note, isTest: true, clusterId };
    const error = await postMessage(target, message, { clock, proxies });
    if (error !== "") throw failedPrecondition(`the webhook took no message: ${error}`);
    await store.update((tx) => {
      const cluster = tx.cluster();
      const webhook = findReceiver(cluster, target.receiver ?? "");
      if (!cluster || webhook?.url !== target.url) return;
      const deliveredAt = toTimestamp(clock.now());
      tx.update("cluster", withReceiver(cluster, { ...webhook, error, deliveredAt }));
    });
  };
  return {
    async listWebhooks() {
      await readBarrier();
      const view = store.view();
      const receivers = receiversOf(view.cluster());
      const stacks = [...view.all("service")].map(({ spec }) => stackOfSpec(spec));
      return {
        webhooks: receivers.map(withoutSecret),
        unwatched: unwatchedBy(receivers, stacks, stackFactsOf(view)),
      };
    },
    async getWebhook({ receiver = "" }) {
      await readBarrier();
      return { webhook: withoutSecret(stored(receiver)) };
    },
    async setWebhook(request) {
      return await store.update((tx) => {
        const webhook = nextWebhook(findReceiver(tx.cluster(), request.receiver ?? ""), request);
        if (webhook.url || webhook.heartbeatUrl) putReceiver(tx, webhook);
        else removeReceiver(tx, "");
        return { webhook: withoutSecret(webhook) };
      });
    },
    async unsetWebhook({ receiver = "" }) {
      await readBarrier();
      if (receiver || hasNamedReceivers()) stored(receiver);
      await store.update((tx) => removeReceiver(tx, receiver));
      return { webhook: null };
    },
    async testWebhook({ receiver = "" }) {
      await readBarrier();
      const target = stored(receiver);
      if (target.url) await sendTestMessage(target);
      if (target.heartbeatUrl) {
        const error = await callHeartbeat(target.heartbeatUrl, { clock, proxies });
        await saveHeartbeatError(store, target.heartbeatUrl, error);
        if (error) throw failedPrecondition(`the heartbeat URL took no call: ${error}`);
      }
      return { webhook: withoutSecret(stored(receiver)) };
    },
  };
}

function putReceiver(tx: Transaction, webhook: Webhook): void {
  if (webhook.receiver || webhook.scope || webhook.severity)
    useFeature(tx, alertReceivers, "this webhook");
  const cluster = withReceiver(required(tx.cluster() ?? null, "the cluster"), webhook);
  if (receiversOf(cluster).length > receiversMax)
    throw failedPrecondition(
      `a swarm can have ${receiversMax} receivers; give one of them a further --stack instead`,
    );
  tx.update("cluster", cluster);
}

function removeReceiver(tx: Transaction, name: string): void {
  const cluster = required(tx.cluster() ?? null, "the cluster");
  const others = receiversOf(cluster).filter(({ receiver = "" }) => receiver !== name);
  if (findReceiver(cluster, name)) tx.update("cluster", withReceivers(cluster, others));
}
