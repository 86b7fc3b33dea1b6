import { readSubnet, refusal } from "./route-text.ts";

/** Labels of the swarm. */
export const proxyNodesLabel = "skep.routes.nodes";
export const proxyProtocolLabel = "skep.routes.proxy-protocol";

/** They must fit on a line of HAProxy's configuration. */
const balancersMax = 50;

/** The label that the nodes with a proxy have. Without `value`, any will do. */
export interface NodeSelector {
  readonly key: string;
  readonly value: string | undefined;
}

/** Reads "KEY" or "KEY=VALUE". Throws INVALID_ARGUMENT, whose message calls the text `subject`. */
export function parseNodeSelector(text: string, subject: string): NodeSelector {
  const [, key, value] = /^([\w./-]{1,255})(?:=([\w./-]{0,255}))?$/.exec(text) ?? [];
  if (key === undefined) {
    throw refusal(subject, text, "give a label of nodes as KEY or KEY=VALUE, such as edge=true");
  }
  return { key, value };
}

/** Reads addresses and subnets with commas between them. Throws INVALID_ARGUMENT. */
export function parseBalancers(text: string, subject: string): string[] {
  const texts = text.split(",");
  const subnets = texts.flatMap((one) => readSubnet(one.trim()) ?? []);
  if (subnets.length === texts.length && subnets.length <= balancersMax) return subnets;
  throw refusal(
    subject,
    text,
    `give at most ${balancersMax} addresses or subnets of your balancers, such as 10.0.0.2,10.1.0.0/24`,
  );
}
