import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { RevisionJson } from "../../api/wire/revision.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { invalidArgument } from "../../base/errors.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { guardedWrite } from "../../operations/guard/guarded-writes.ts";
import { rollbackChanges } from "../../operations/services/rollback-preview.ts";
import { readMask } from "../../operations/stacks/stored-values.ts";
import { waitForService } from "../../operations/wait/wait.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { redactDiff, type ValueFlags, withValueFlag } from "../output/redact-values.ts";
import type { OpenSession, Session } from "../session.ts";
import { kebabCase } from "./field-flags.ts";
import type { ServiceFlags } from "./flags.ts";
import {
  ifRevisionOption,
  inspectAtRevision,
  parseRevision,
  type RevisionFlags,
} from "./if-revision.ts";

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
    .action(async (name: string, flags: RollbackFlags) => rollbackService(open(), name, flags));
}

/** Runs `service rollback` and `service update --rollback`. */
export async function rollbackService(
  session: Session,
  name: string,
  flags: RollbackFlags,
): Promise<void> {
  checkRollback(flags);
  const to = flags.to === undefined ? undefined : parseRevision("--to", flags.to);
  const service = await inspectAtRevision(session, name, flags);
  const listed = session.client.services.revisions(service.ID);
  // Without --to, the command also works with dockerd, which has no revisions.
  const revisions = await (to === undefined ? listed.catch(ignoring(403, 404)) : listed);
  const target = revisions?.find((revision) =>
    to === undefined ? revision.IsTarget : revision.Number === to,
  );
  const { Warnings } = await guardedWrite(
    session,
    flags,
    (extras) =>
      session.client.services.update(service.ID, service.Spec, {
        ...extras,
        version: service.Version.Index,
        rollback: to ?? "previous",
        ...(flags.restoreValues && { restoreValues: true }),
      }),
    { noun: "rollback" },
  );
  const summary = target && (await summaryOf(session, service, target, flags));
  if (summary) session.note?.(summary);
  for (const warning of Warnings ?? []) session.warn(warning);
  session.print(name);
  if (flags.detach !== true) {
    await waitForService(session, service.ID, { quiet: flags.quiet ?? false, rollback: true });
  }
}

/** Names the target, and lists what differs. "" if nothing does, which the daemon reports itself. */
async function summaryOf(
  session: Session,
  service: ServiceJson,
  target: RevisionJson,
  flags: RollbackFlags,
): Promise<string> {
  const { Name, Labels } = service.Spec;
  // The leader keeps some of today's settings, so only its result shows what has changed.
  const { Spec } = await session.client.services.inspect(service.ID);
  const changes = await rollbackChanges(session.client, { ...service, PreviousSpec: Spec });
  if (changes.length === 0) return "";
  const heading = target.IsCurrent
    ? `Undoing the last scaling of ${Name}, which stays at revision ${target.Number}:`
    : `Rolling back ${Name} to revision ${target.Number} (${target.Outcome}):`;
  const diff = redactDiff(changes.map((line) => `  ${line}`).join("\n"), flags);
  const stack = Labels[stackLabel];
  return `${heading}\n${stack ? (await readMask(session, stack))(diff) : diff}`;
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
