import { type Command, Option } from "commander";
import { parseWaitTimeout } from "../../operations/releases/submit.ts";
import { rollBack } from "../../operations/rollback/roll-back.ts";
import type { RollbackOptions } from "../../operations/rollback/rollback-run.ts";
import { invalid } from "../../project/values/values.ts";
import { type ProjectFlags, resolveStackName, withProjectFlags } from "../project/open-project.ts";
import { defaultStackHelp } from "../project/stack-and-services.ts";
import type { OpenSession, Session } from "../session.ts";
import { diffSession } from "./diff-json.ts";
import { type ReleaseFlags, withPruneFlag, withReleaseFlags } from "./release-flags.ts";
import { releaseSession } from "./show-release.ts";

interface RollbackFlags extends Omit<RollbackOptions, "to" | "cancel">, ReleaseFlags, ProjectFlags {
  readonly to?: string;
  readonly cancel?: string;
}

/** Adds `rollback`, which is a command of both `skep` and `skep stack`. */
export function addRollback(parent: Command, open: OpenSession): void {
  withReleaseFlags(
    withPruneFlag(withProjectFlags(parent.command("rollback")))
      .description(
        "Return a stack to an earlier release, or undo a running deploy; a migration is not undone",
      )
      .argument("[stack]", defaultStackHelp)
      .option(
        "--to <release>",
        "number of the release (default: the last successful one before the current release)",
      )
      .addOption(
        new Option(
          "--cancel <release>",
          "only undo this release, and only if it is still being deployed",
        ).conflicts("to"),
      )
      .addOption(
        new Option(
          "--restore-values",
          "also restore the secrets and stored variables of the earlier release",
        ).conflicts(["keepVariables", "cancel"]),
      )
      .option("--keep-variables", "pass over a release that changed only secrets or variables")
      .option("--keep-changes", "keep what was changed by hand; implies --keep-variables")
      .option("--allow-downgrade", "also return services with data to their earlier images"),
  ).action((name: string | undefined, flags: RollbackFlags) =>
    rollback(diffSession(open(), flags), name, flags),
  );
}

export function parseReleaseNumber(name: string, text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw invalid(name, text, "the number of a release, as `skep stack history` shows it");
}

async function rollback(
  session: Session,
  name: string | undefined,
  flags: RollbackFlags,
): Promise<void> {
  parseWaitTimeout(flags);
  const to = flags.to === undefined ? undefined : parseReleaseNumber("--to", flags.to);
  const cancel =
    flags.cancel === undefined ? undefined : parseReleaseNumber("--cancel", flags.cancel);
  const stack = await resolveStackName(name, flags);
  await rollBack(releaseSession(session, flags), stack, { ...flags, to, cancel });
}
