import { readSubnet, refusal } from "./routes/route-text.ts";
import type { Labels } from "./service-labels.ts";

/** Labels of the swarm. */
export const encryptedLabel = "skep.encrypted";
export const encryptedIn = (labels?: Labels) => labels?.[encryptedLabel] ?? "false";
export const sendersLabel = "skep.data-path-from";
/**
 * What holds without `sendersLabel`. Only `swarm init` sets it. The API hides it, because tools such as Ansible expect
 * exactly the labels that they have set.
 */
export const defaultSendersLabel = "skep.data-path-from.default";

/** The value of the option `encrypted` on a network that has it only because of the swarm's setting. */
export const bySwarm = "swarm";

const sendersMax = 50;

/** Whether a network's own options ask for encryption, whatever the swarm's setting is. */
export function hasOwnEncryption(options: Readonly<Record<string, string>> | null = {}): boolean {
  return (options?.["encrypted"] ?? bySwarm) !== bySwarm;
}

/**
 * Reads who may send VXLAN packets: "any", or the subnets that may besides the nodes. Throws INVALID_ARGUMENT, whose
 * message calls the text `subject`.
 */
export function parseSenders(text: string, subject: string): "any" | string[] {
  if (text === "any") return text;
  const [first, ...others] = text.split(",").map((one) => one.trim());
  const subnets = others.flatMap((one) => readSubnet(one) ?? []);
  if (first === "nodes" && subnets.length === others.length && subnets.length <= sendersMax)
    return subnets;
  throw refusal(
    subject,
    text,
    `give any, or nodes and at most ${sendersMax} further addresses or subnets, such as nodes,192.168.1.0/24`,
  );
}
