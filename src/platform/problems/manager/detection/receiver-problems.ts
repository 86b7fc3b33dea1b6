import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { receiversOf } from "../../../../model/alert-receivers.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, swarmSubject } from "./problem.ts";

/** Reports the receivers that take no alerts, and a heartbeat URL that takes no calls. */
export function receiverProblems(view: StoreView): Problem[] {
  const failing = receiversOf(view.cluster()).filter(({ error }) => error);
  const text = 'the heartbeat URL does not take calls: "skep swarm webhook show" says why';
  const hasHeartbeatFailed = view.cluster()?.webhook?.heartbeatError;
  return [
    ...failing.map(deliveryProblem),
    ...(hasHeartbeatFailed ? [problemOf(swarmSubject, "heartbeat", text)] : []),
  ];
}

/** The problem that a receiver has while its deliveries fail. */
export function deliveryProblem({ receiver }: Pick<Webhook, "receiver">): Problem {
  const text = receiver
    ? `the receiver ${receiver} does not take messages: "skep swarm webhook show -r ${receiver}" says why`
    : 'the webhook does not take messages: "skep swarm webhook show" says why';
  return problemOf(swarmSubject, "webhook", text, receiver ? `webhook/${receiver}` : "webhook");
}
