import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import { rollBackService } from "../../operations/services/revisions.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { type ValueFlags, withValueFlag } from "../output/redact-values.ts";
import type { OpenSession, Session } from "../session.ts";
import { kebabCase } from "./field-flags.ts";
import type { ServiceFlags } from "./flags.ts";
import {
  expectedRevision,
  ifRevisionOption,
  parseRevision,
  type RevisionFlags,
} from "./if-revision.ts";
import { showingServices } from "./service-events.ts";

type RollbackFlags = ServiceFlags &
  RevisionFlags &
  ValueFlags & { readonly to?: string; readonly restoreValues?: boolean };

/** Adds `skep service rollback`. */
export function addServiceRollback(service: Command, open: OpenSession): void {
  withValueFlag(withChangeGuardFlags(service.command("rollback")))
    .description("Restore an earlier revision of a service")
    .argument("<service>")
    .option(
      "--to <revision>",
      "a number from `service history` (default: the newest other completed revision)",
    )
    .option("--restore-values", "also restore the secrets and stored variables of that revision")
    .addOption(ifRevisionOption())
    .option("-d, --detach", "do not wait until the service has converged")
    .option("-q, --quiet", "do not show progress")
    .action(async (name: string, flags: RollbackFlags) => runRollback(open(), name, flags));
}

/** Runs `service rollback` and `service update --rollback`. */
export async function runRollback(
  session: Session,
  name: string,
  flags: RollbackFlags,
): Promise<void> {
  checkRollback(flags);
  const to = flags.to === undefined ? undefined : parseRevision("--to", flags.to);
  const options = { ...flags, to, ifRevision: expectedRevision(flags) };
  await rollBackService(showingServices(session, flags), name, options);
}

const onByDefault = { resolveImage: true, healthcheck: true };

// A rollback restores a spec unchanged, so it cannot be combined with other flags.
function checkRollback(flags: ServiceFlags): void {
  const allowedFlags = [
    "rollback",
    "to",
    "restoreValues",
    "showValues",
    "ifRevision",
    "detach",
    "quiet",
    "yes",
    "onUndo",
    "accept",
    "projectName",
    "file",
    "envFile",
    "projectDirectory",
  ];
  // Commander sets flags that have a `--no-…` form to true when they are not given.
  const otherFlags = Object.entries(flags).filter(
    ([key, value]) => !allowedFlags.includes(key) && !(value === true && key in onByDefault),
  );
  const [[key, value] = []] = otherFlags;
  if (key === undefined) return;
  const flag = `--${value === false ? "no-" : ""}${kebabCase(key)}`;
  throw invalidArgument(`other flags may not be combined with --rollback: omit ${flag}`);
}
