import { type Command, Option } from "commander";
import { defaultTimeout, type ReleaseOptions } from "../../operations/releases/submit.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { jsonOption } from "../output/json-option.ts";
import { withValueFlag } from "../output/redact-values.ts";
import type { DiffFlags } from "./diff-json.ts";

/** The flags that `deploy`, `env` and `rollback` share. */
export interface ReleaseFlags extends ReleaseOptions, DiffFlags {}

export function withReleaseFlags(command: Command): Command {
  return withValueFlag(withChangeGuardFlags(command))
    .option("--dry-run", "only show the changes (exit code 2 if there are any)")
    .addOption(jsonOption())
    .option("-d, --detach", "do not wait for the outcome")
    .option("-q, --quiet", "show only the outcome")
    .option(
      "--wait-timeout <duration>",
      `roll back if a service makes no progress for this time (default: ${defaultTimeout})`,
    );
}

export function withPruneFlag(command: Command): Command {
  return command.option(
    "--prune",
    "also remove the stack's services that are not part of the current release",
  );
}

export function queueOption(): Option {
  return new Option("--no-queue", "go ahead of other deploys that are still waiting or building");
}
