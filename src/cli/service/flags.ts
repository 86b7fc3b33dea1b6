import { type Command, Option } from "commander";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import {
  containerFields,
  healthFields,
  limitFields,
  placementFields,
  reservationFields,
  restartFields,
  rollbackFields,
  updateFields,
} from "../../project/fields/service-fields.ts";
import { type SkepFlags, skepFlags } from "../../project/values/skep-labels.ts";
import { collect } from "../session.ts";
import { type FlagsOf, flagsOf } from "./field-flags.ts";
import { createListFlags, type FlagRow, updateListFlags } from "./list-flags.ts";
import { type PrivilegeFlags, privilegeFlags } from "./privilege-flags.ts";
import { swapFields } from "./swap-flags.ts";

/** The parsed flags of `service create` and `service update`. */
export interface ServiceFlags
  extends ChangeGuardFlags,
    SkepFlags,
    PrivilegeFlags,
    FlagsOf<typeof containerFields>,
    FlagsOf<typeof healthFields>,
    FlagsOf<typeof limitFields>,
    FlagsOf<typeof swapFields>,
    FlagsOf<typeof reservationFields>,
    FlagsOf<typeof placementFields>,
    FlagsOf<typeof restartFields>,
    FlagsOf<typeof updateFields>,
    FlagsOf<typeof rollbackFields> {
  detach?: boolean;
  quiet?: boolean;
  name?: string;
  mode?: string;
  replicas?: string;
  maxConcurrent?: string;
  capAdd?: string[];
  capDrop?: string[];
  envFile?: string[];
  withRegistryAuth?: boolean;
  endpointMode?: string;
  healthCmd?: string;
  /** False for `--no-healthcheck`. */
  healthcheck?: boolean;
  logDriver?: string;
  logOpt?: string[];
  image?: string;
  /** False for `--no-resolve-image`. */
  resolveImage?: boolean;
  args?: string;
  force?: boolean;
  rollback?: boolean;
}

const common: readonly FlagRow[] = [
  ["-d, --detach", "do not wait until the service has converged"],
  ["-q, --quiet", "do not show progress"],
  ["--replicas <n>", "number of tasks"],
  ...flagsOf(placementFields),
  ...flagsOf(containerFields),
  ["--cap-add <capability>", "add a Linux capability", "list"],
  ["--cap-drop <capability>", "drop a Linux capability", "list"],
  ...privilegeFlags,
  ["--endpoint-mode <mode>", "addresses that the service name resolves to: vip or dnsrr"],
  ...flagsOf(limitFields),
  ...flagsOf(swapFields),
  ...flagsOf(reservationFields),
  ...flagsOf(restartFields),
  ...flagsOf(updateFields),
  ...flagsOf(rollbackFields),
  ["--health-cmd <command>", "shell command that checks the health of a container"],
  ...flagsOf(healthFields),
  ["--no-healthcheck", "disable health checks, including the image's"],
  ["--max-concurrent <n>", "number of job tasks that run at the same time"],
  ["--no-resolve-image", "do not resolve the tag of the image to a digest"],
  ["--with-registry-auth", "send the registry credentials to the nodes"],
  ["--log-driver <driver>", "logging driver of the containers"],
  ["--log-opt <option>", "option of the logging driver, key=value", "list"],
];

const createOnly: readonly FlagRow[] = [
  ["--name <name>", "service name"],
  ["--mode <mode>", "replicated, global, replicated-job or global-job"],
  [
    "--env-file <file>",
    "read environment variables from a file with a NAME=value on each line",
    "list",
  ],
];

const updateOnly: readonly FlagRow[] = [
  ["--image <image>", "replace the image"],
  ["--args <command>", "replace the arguments of the command"],
  ["--force", "replace all tasks even if nothing changed, and resolve an unpinned tag again"],
  ["--rollback", "restore the spec from before the last update"],
];

/** Adds the flags of `service create`. */
export function addCreateFlags(command: Command): Command {
  return addFlags(command, [...common, ...skepFlags, ...createOnly, ...createListFlags()]);
}

/** Adds the flags of `service update`. */
export function addUpdateFlags(command: Command): Command {
  return addFlags(command, [...common, ...skepFlags, ...updateOnly, ...updateListFlags()]);
}

function addFlags(command: Command, rows: readonly FlagRow[]): Command {
  for (const [flag, help, list] of rows) {
    if (list === "list") command.option(flag, help, collect);
    else command.option(flag, help);
  }
  // These undo an earlier setting: `--read-only=false` is read as `--no-read-only`.
  for (const [usage] of [...flagsOf(containerFields), ...privilegeFlags]) {
    const isBooleanFlag = !usage.endsWith(">");
    if (isBooleanFlag) command.addOption(new Option(usage.replace(/^.*--/, "--no-")).hideHelp());
  }
  return command;
}
