import type { Labels } from "./service-labels.ts";

/** The label of a volume or mount that chooses its policy. */
export const policyLabel = "skep.volume";

/** The labels of a volume or mount that control its backups. */
export const backupLabels = {
  schedule: "skep.backup",
  timezone: "skep.backup.timezone",
  keep: "skep.backup.keep",
  maxPause: "skep.backup.max-pause",
  restoreAfter: "skep.backup.restore-after",
  maxLoss: "skep.backup.max-loss",
} as const;

/** The unparsed settings in a volume's labels. */
export const volumeSettingsIn = (labels: Labels) => ({
  policy: labels[policyLabel],
  schedule: labels[backupLabels.schedule],
  timezone: labels[backupLabels.timezone],
  keep: labels[backupLabels.keep],
  restoreAfter: labels[backupLabels.restoreAfter],
});

/** Whether the labels mention automatic restores. */
export const hasRestoreLabels = (labels: Labels): boolean =>
  backupLabels.restoreAfter in labels || backupLabels.maxLoss in labels;
