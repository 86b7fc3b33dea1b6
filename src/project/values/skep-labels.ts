import { autoscaleLabel, parsePolicy } from "../../api/syntax/autoscale/policy.ts";
import { canaryLabel, canaryShareShape, readCanaryShare } from "../../api/syntax/canary-share.ts";
import { accessLogLabel } from "../../api/syntax/routes/access-log.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { invalid, parseChoice, parseDuration } from "./values.ts";

/**
 * Flags for features that Docker's API has no fields for. They are stored as labels of the service, so any client can
 * set them.
 */
export interface SkepFlags {
  readonly autoscale?: string;
  readonly schedule?: string;
  readonly scheduleTimezone?: string;
  readonly scheduleOverlap?: string;
  readonly rebalance?: string;
  readonly stopDelay?: string;
  readonly stopDrainPeriod?: string;
  readonly updateCanary?: string;
  readonly updateProbe?: string;
  readonly jobTimeout?: string;
  readonly accessLog?: string;
}

/** The help texts of these flags. */
export const skepFlags: readonly (readonly [flags: string, help: string])[] = [
  [
    "--autoscale <policy>",
    "scale with the load, such as min=2,max=20,cpu=70 (also by memory, connections, requests, query or window), or off",
  ],
  ["--schedule <cron>", 'run the job on a cron schedule, such as "30 3 * * *" or @hourly'],
  ["--schedule-timezone <name>", "time zone of the schedule (default UTC)"],
  [
    "--schedule-overlap <word>",
    "what to do when the previous run has not ended: skip (default), queue or replace",
  ],
  [
    "--job-timeout <duration>",
    "stop and fail a run of the job that takes longer, such as 30m; or off (default)",
  ],
  ["--rebalance <word>", "auto moves tasks when nodes join; manual (default) does not"],
  [
    "--stop-delay <duration>",
    "least time for proxies to notice that a task stops, before its stop signal (default 25s with Traefik's labels, else 0s)",
  ],
  [
    "--stop-drain-period <duration>",
    "time for busy connections to end before the stop signal (default 5s)",
  ],
  [
    "--update-canary <share>",
    "in each update, one new task first gets this share of the routes' requests, such as 10%, until it is judged; or off",
  ],
  [
    "--update-probe <word>",
    "on (default) checks the update of a service without a health check by a GET of its routes; off does not",
  ],
  [
    "--access-log <word>",
    "on logs each request of the routes for skep route logs; off (default) does not",
  ],
];

const names = {
  autoscale: autoscaleLabel,
  schedule: "skep.schedule",
  scheduleTimezone: "skep.schedule.timezone",
  scheduleOverlap: "skep.schedule.overlap",
  rebalance: "skep.rebalance",
  stopDelay: "skep.stop-delay",
  stopDrainPeriod: "skep.stop-drain-period",
  updateCanary: canaryLabel,
  updateProbe: "skep.update-probe",
  jobTimeout: "skep.job-timeout",
  accessLog: accessLogLabel,
} as const;

/** Pure: the labels with the values of the flags. An empty value removes a label. */
export function withSkepLabels(
  labels: Readonly<Record<string, string>>,
  flags: SkepFlags,
): Record<string, string> {
  const changed = { ...labels };
  const rebalance =
    flags.rebalance === undefined
      ? undefined
      : parseChoice("--rebalance", flags.rebalance, ["auto", "manual"]);
  const overlap =
    flags.scheduleOverlap === undefined
      ? undefined
      : parseChoice("--schedule-overlap", flags.scheduleOverlap, ["skip", "queue", "replace"]);
  const { stopDelay, stopDrainPeriod } = flags;
  if (stopDelay) parseDuration("--stop-delay", stopDelay);
  if (stopDrainPeriod !== undefined) parseDuration("--stop-drain-period", stopDrainPeriod);
  const autoscale = flags.autoscale === "off" ? "" : flags.autoscale;
  if (autoscale) checkPolicy(autoscale);
  const updateCanary = flags.updateCanary === "off" ? "" : flags.updateCanary;
  if (updateCanary && readCanaryShare(updateCanary) === undefined) {
    throw invalid("--update-canary", updateCanary, `${canaryShareShape}, or off`);
  }
  const accessLog =
    flags.accessLog === undefined
      ? undefined
      : parseChoice("--access-log", flags.accessLog, ["on", "off"]);
  const values = {
    updateProbe: updateProbeOf(flags),
    jobTimeout: jobTimeoutOf(flags),
    accessLog: accessLog && (accessLog === "on" ? "true" : ""),
    updateCanary,
    autoscale,
    stopDelay,
    stopDrainPeriod,
    schedule: flags.schedule,
    scheduleTimezone: flags.scheduleTimezone,
    scheduleOverlap: overlap,
    rebalance: rebalance === "manual" ? "" : rebalance,
  };
  for (const [key, value] of Object.entries(values)) {
    const name = names[key as keyof typeof names];
    if (value === "") delete changed[name];
    else if (value !== undefined) changed[name] = value;
  }
  return changed;
}

function updateProbeOf({ updateProbe }: SkepFlags): string | undefined {
  if (updateProbe === undefined) return undefined;
  return parseChoice("--update-probe", updateProbe, ["on", "off"]) === "off" ? "false" : "";
}

function jobTimeoutOf({ jobTimeout }: SkepFlags): string | undefined {
  if (jobTimeout === undefined) return undefined;
  return jobTimeout === "off" || parseDuration("--job-timeout", jobTimeout) === 0 ? "" : jobTimeout;
}

function checkPolicy(text: string): void {
  try {
    parsePolicy(text);
  } catch (error) {
    throw new ClusterError("INVALID_ARGUMENT", `--autoscale "${text}": ${errorMessage(error)}`, {
      cause: error,
    });
  }
}

/** Throws INVALID_ARGUMENT for empty values: they remove a schedule, and a new service has none to remove. */
export function checkNewSchedule({ schedule, scheduleTimezone }: SkepFlags): void {
  if (schedule === "") {
    throw invalid("--schedule", schedule, 'a cron expression such as "30 3 * * *"');
  }
  if (scheduleTimezone === "") {
    throw invalid("--schedule-timezone", scheduleTimezone, "an IANA name such as Europe/Berlin");
  }
}

/** Whether the service runs on a schedule, so that a command has no tasks to wait for. */
export function isScheduled(labels: Readonly<Record<string, string>>): boolean {
  return labels[names.schedule] !== undefined;
}
