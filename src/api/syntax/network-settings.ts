import { readSubnet, refusal } from "./routes/route-text.ts";
import type { Labels } from "./service-labels.ts";

/** Labels of the swarm. */
export const encryptedLabel = "skep.encrypted";
export const encryptedIn = (labels?: Labels) => labels?.[encryptedLabel] ?? "false";
export const isEncryptionSetIn = (labels?: Labels) => labels?.[encryptedLabel] !== undefined;
/** Marks an `encryptedLabel` that `swarm init` has set by default. The API hides both, like `defaultSendersLabel`. */
export const defaultEncryptedLabel = "skep.encrypted.default";
export const sendersLabel = "skep.data-path-from";
/**
 * The default for `sendersLabel`, set only by `swarm init`. The API hides it, because tools such as Ansible expect to
 * read back exactly the labels that they set.
 */
export const defaultSendersLabel = "skep.data-path-from.default";

/** The value of a network's `encrypted` option when the encryption is inherited from the swarm-wide setting. */
export const bySwarm = "swarm";

/** The way out that a refused `swarm init` names. */
export const plainInitCommand = "skep swarm init --encrypted=false";

const sendersMax = 50;

/** The labels of a swarm without those that Skep has set by default. */
export function withoutDefaultLabels(labels: Labels): Record<string, string> {
  const { [defaultSendersLabel]: _senders, [defaultEncryptedLabel]: mark, ...shown } = labels;
  const { [encryptedLabel]: encrypted, ...others } = shown;
  // A manager of the previous release keeps the mark when encryption is turned off.
  return mark !== undefined && encrypted === "true" ? others : shown;
}

/** Whether a network's own options ask for encryption, whatever the swarm's setting is. */
export function hasOwnEncryption(options: Readonly<Record<string, string>> | null = {}): boolean {
  const encrypted = options?.["encrypted"];
  return encrypted !== undefined && encrypted !== bySwarm;
}

/**
 * Parses who may send VXLAN packets: "any", or the subnets allowed in addition to the nodes. Throws INVALID_ARGUMENT;
 * `subject` names the setting in the message.
 */
export function parseSenders(text: string, subject: string): "any" | string[] {
  if (text === "any") return text;
  const [first, ...others] = text.split(",").map((item) => item.trim());
  const subnets = others.flatMap((item) => readSubnet(item) ?? []);
  const areAllValid = subnets.length === others.length;
  if (first === "nodes" && areAllValid && subnets.length <= sendersMax) return subnets;
  throw refusal(
    subject,
    text,
    `give any, or nodes and at most ${sendersMax} further addresses or subnets, such as nodes,192.168.1.0/24`,
  );
}
