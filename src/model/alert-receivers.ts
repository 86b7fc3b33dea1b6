import type { Cluster } from "../gen/skep/Cluster.ts";
import type { Webhook } from "../gen/skep/Webhook.ts";

type Receivers = Pick<Cluster, "webhook" | "receivers">;

/** The webhooks that get alerts, the default receiver first. */
export function receiversOf(cluster: Receivers | undefined): Webhook[] {
  return [...(cluster?.webhook ? [cluster.webhook] : []), ...(cluster?.receivers?.list ?? [])];
}

/** `name` is "" for the default receiver. */
export function findReceiver(cluster: Receivers | undefined, name: string): Webhook | undefined {
  return receiversOf(cluster).find(({ receiver = "" }) => receiver === name);
}

/** Replaces all receivers. */
export function withReceivers(cluster: Cluster, all: readonly Webhook[]): Cluster {
  const { webhook: _webhook, receivers: _receivers, ...rest } = cluster;
  const webhook = all.find(({ receiver }) => !receiver);
  const list = all.filter(({ receiver }) => receiver);
  return { ...rest, ...(webhook && { webhook }), ...(list.length > 0 && { receivers: { list } }) };
}

/** Adds a receiver, or replaces the one of its name. */
export function withReceiver(cluster: Cluster, webhook: Webhook): Cluster {
  const all = receiversOf(cluster);
  const index = all.findIndex(({ receiver }) => receiver === webhook.receiver);
  return withReceivers(cluster, index < 0 ? [...all, webhook] : all.with(index, webhook));
}
