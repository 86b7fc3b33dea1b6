import { composeKeyOf, isRedundant, snakeCase } from "../../../api/specs/compose-key.ts";
import { fieldText } from "../../../api/specs/field-text.ts";
import { formatDuration } from "../../../base/duration.ts";
import type { FieldChange } from "../../../platform/problems/model/entry.ts";

/** The flags of `skep swarm update` for the fields of the swarm. */
const swarmFlags: Readonly<Record<string, string>> = {
  "Orchestration.TaskHistoryRetentionLimit": "--task-history-limit",
  "Raft.SnapshotInterval": "--snapshot-interval",
  "Raft.KeepOldSnapshots": "--max-snapshots",
  "Dispatcher.HeartbeatPeriod": "--dispatcher-heartbeat",
  "CAConfig.NodeCertExpiry": "--cert-expiry",
  "CAConfig.ExternalCAs": "--external-ca",
  "EncryptionConfig.AutoLockManagers": "--autolock",
};

/** Changes that are no setting. */
const actions: Readonly<Record<string, string>> = {
  ForceUpdate: "a forced update",
  WorkerToken: "a new join token for workers",
  ManagerToken: "a new join token for managers",
  ManagerUnlockKey: "a new unlock key",
  "CAConfig.ForceRotate": "a new root certificate",
  "CAConfig.SigningCACert": "a new root certificate",
};

/** Describes the changes of a service, by their compose keys. */
export function serviceChangeTexts(changes: readonly FieldChange[]): string[] {
  const fields = new Set(changes.map(([field]) => field));
  return changes.flatMap(([field, from, to]) => {
    if (isRedundant(field)) return [];
    if (/\]\.(Secret|Config)ID$/.test(field)) {
      const hasOtherSource = fields.has(field.replace(/ID$/, "Name"));
      return hasOtherSource ? [] : composeKeyOf(field);
    }
    // Entries that are derived from the store have the field "Replicas".
    const key = field === "Replicas" ? "deploy.replicas" : composeKeyOf(field);
    return actions[field] ?? changeText(key, [field, from, to]);
  });
}

/** Describes the changes of a node, a secret, a config or the swarm. */
export function objectChangeTexts(changes: readonly FieldChange[]): string[] {
  const texts = changes.map(([field, from, to]) => {
    const label = /^Labels\[(.*)\]$/s.exec(field)?.[1];
    if (label === undefined) {
      const name = swarmFlags[field] ?? field.replace(/[A-Z]\w*/g, snakeCase);
      return actions[field] ?? changeText(name, [field, from, to]);
    }
    // Readers see no quoted text, so a plain word loses its quotes.
    const plain = (value?: string) => value?.replace(/^"([\w.-]+)"$/, "$1");
    return changeText(`label ${label}`, [field, plain(from), plain(to)]);
  });
  return [...new Set(texts)];
}

export function shortDigests(text: string): string {
  return text.replace(/sha256:([\da-f]{12})[\da-f]+/g, "$1");
}

function changeText(
  name: string,
  [field, from, to]: readonly [string, string | undefined, string | undefined],
): string {
  // The values of fields that may be secret are not recorded.
  if (from === undefined || to === undefined) return name;
  if (to === "") return `${name} removed`;
  if (from === "")
    return to === "(present)" ? `${name} added` : `${name} set to ${valueText(field, to)}`;
  return `${name} from ${valueText(field, from)} to ${valueText(field, to)}`;
}

function valueText(field: string, value: string): string {
  if (field.endsWith("]") || !/^\d{1,17}$/.test(value)) return shortDigests(value);
  if (/\.(HeartbeatPeriod|NodeCertExpiry)$/.test(field)) return formatDuration(Number(value));
  // The last name of the path decides how a number is shown, such as a duration or a size.
  return fieldText(field.replace(/.*\./, ""), Number(value));
}
