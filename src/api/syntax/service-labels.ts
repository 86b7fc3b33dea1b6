export type Labels = Readonly<Record<string, string>>;

/** The labels of a service whose values need no syntax of their own, by their flags. */
export const serviceLabels = {
  schedule: "skep.schedule",
  scheduleTimezone: "skep.schedule.timezone",
  scheduleOverlap: "skep.schedule.overlap",
  rebalance: "skep.rebalance",
  hostPaths: "skep.host-paths",
  secondWriter: "skep.second-writer",
  stopDelay: "skep.stop-delay",
  stopDrainPeriod: "skep.stop-drain-period",
  updateProbe: "skep.update-probe",
  jobTimeout: "skep.job-timeout",
} as const;

/** The label is the only place of a service's routes, because Docker's clients drop fields that they do not know. */
export const routesLabel = "skep.routes";
export const routesIn = (labels?: Labels) => labels?.[routesLabel];

/** It lists the published ports whose tasks see the client's address. */
export const keepSourceLabel = "skep.keep-source";
export const keepSourceIn = (labels: Labels) => labels[keepSourceLabel]?.split(",") ?? [];

/** The schedule of a job as it is written, with its defaults. */
export const scheduleIn = (labels: Labels = {}) => ({
  cron: labels[serviceLabels.schedule],
  timezone: labels[serviceLabels.scheduleTimezone] ?? "UTC",
  overlap: labels[serviceLabels.scheduleOverlap] ?? "skip",
});
