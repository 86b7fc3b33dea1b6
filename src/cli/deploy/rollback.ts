import type { Command } from "commander";
import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { ReleaseJson, ReleaseRequestJson } from "../../api/wire/release.ts";
import { isUnderWay, type ReleaseCreatedJson } from "../../api/wire/release.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { invalid } from "../../project/values/values.ts";
import { differingNames, noInputs, settledInputs } from "../../project/variables/changed-inputs.ts";
import { Interrupted } from "../exit-code.ts";
import { choose, confirm, mayAsk } from "../input/confirm.ts";
import { planValues } from "../plan/plan-values.ts";
import { chosenStack, type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { ofProject } from "../project/stack-and-services.ts";
import type { OpenSession, Session } from "../session.ts";
import { cancelRelease, createRelease, listReleases } from "../stacks/release-calls.ts";
import { readOwnValues } from "../stacks/stored-values.ts";
import { diffSession } from "./diff-json.ts";
import { awaitRelease, hasMigration, migrationNote } from "./follow-release.ts";
import type { ReleaseFlags } from "./submit.ts";
import { carryOut, submit, timeoutOf, withPruneFlag, withReleaseFlags } from "./submit.ts";

interface RollbackFlags extends ReleaseFlags, ProjectFlags {
  readonly to?: string;
  readonly keepVariables?: boolean;
}

/** Adds `rollback`, which is a command of both `skep` and `skep stack`. */
export function addRollback(parent: Command, open: OpenSession): void {
  withReleaseFlags(
    withPruneFlag(withProjectFlags(parent.command("rollback")))
      .description(
        "Return a stack to an earlier release, or undo a running deploy; a migration is not undone",
      )
      .argument("[stack]", ofProject)
      .option("--to <release>", "number of the release (default: the good one before the present)")
      .option("--keep-variables", "give the earlier release the variables that are stored today"),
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
  timeoutOf(flags);
  const to = flags.to === undefined ? 0 : parseReleaseNumber("--to", flags.to);
  const stack = await chosenStack(name, flags);
  const [[newest], values] = await Promise.all([
    listReleases(session, stack),
    readOwnValues(session, stack),
  ]);
  session.hide?.(values?.Hidden ?? []);
  if (session.interrupted.aborted) throw new Interrupted("interrupted: nothing was rolled back");
  if (to === 0 && newest !== undefined && isUnderWay(newest))
    return await undo(session, newest, flags);
  if (flags.keepVariables && !values?.Imports)
    throw new Error(
      `--keep-variables needs Skep ${firstVersion("env-files")} or later on all managers`,
    );
  const options = { Prune: flags.prune ? "all" : "released", Revision: values?.Revision } as const;
  const earlier =
    values?.Revision && (await createRelease(session, stack, options, { isDryRun: true, to }));
  const content =
    earlier && values ? await chooseValues(session, earlier, values, flags) : undefined;
  const created = await submit(session, stack, { ...options, ...content }, flags, { to });
  await carryOut(session, created, flags);
  if (!created.Unchanged) session.print(migrationNote);
}

async function undo(session: Session, release: ReleaseJson, flags: RollbackFlags): Promise<void> {
  const title = `release ${release.Number} of stack ${release.Stack}`;
  if (flags.dryRun) throw new Error(`${title} is being deployed, and a rollback would undo it`);
  await cancelRelease(session, release.Stack);
  session.print(`Undoing ${title}, which was being deployed`);
  const ended = flags.detach
    ? undefined
    : await awaitRelease(session, release, flags.quiet ?? false);
  const stuck = ended?.Progress?.find(({ State }) => State === "failed");
  if (hasMigration(release)) session.print(migrationNote);
  if (stuck !== undefined) throw new Error(`on the way back: ${stuck.Note}`);
}

// Resolves with what the request must add if the earlier release gets today's variables.
async function chooseValues(
  session: Session,
  { Release: release, Inputs: inputs, Unchanged }: ReleaseCreatedJson,
  { Stored, Imports }: StackValuesJson,
  flags: RollbackFlags,
): Promise<ReleaseRequestJson | undefined> {
  const { Stack: stack, RollbackTo: number = release.Number } = release;
  const from = inputs ?? noInputs;
  const names = differingNames(from, { ...from, Stored, Imports });
  if (names.length === 0) return undefined;
  const to = {
    ...settledInputs(stack, { ...from, Stored, Imports }, names),
    Changed: [],
    BasedOn: 0,
  };
  const services = servicesIn(release);
  const plan = await planValues(session, stack, { from, to }, services).catch((error: unknown) => {
    if (flags.keepVariables) throw error;
    return { obstacle: "its files do not take them" };
  });
  const fact = `the services get the values of release ${number} for ${names.join(", ")}`;
  const later = `${fact}, but a rollback leaves the stored variables alone, and the next deploy applies them again`;
  const asks = mayAsk(flags) && !flags.dryRun && !Unchanged;
  if ("obstacle" in plan) {
    const reason = `release ${number} cannot get today's values, because ${plan.obstacle}`;
    if (flags.keepVariables)
      throw new Error(`${reason}; check out its commit, and run \`skep deploy\``);
    session.warn(`${later}; ${reason}`);
    if (asks) await confirm("Roll back anyway?", flags);
    return undefined;
  }
  const question = `Release ${number} had other values for ${names.join(", ")}. Keep today's values? [y/n]`;
  const keeps =
    flags.keepVariables ||
    plan.content.Services.length === 0 ||
    (asks && (await choose(question, ["yes", "no"])) === "yes");
  if (keeps) return { ...plan.content, Inputs: to };
  session.warn(
    `${later}; \`skep rollback ${stack} --to ${flags.to ?? number} --keep-variables\` keeps today's`,
  );
  return undefined;
}

// A dry run makes up the IDs of networks that are gone, so the specs get their names.
function servicesIn({ Services, Networks }: ReleaseJson): ServiceJson[] {
  const blank = { ID: "", Version: { Index: 0 }, CreatedAt: "", UpdatedAt: "", Endpoint: {} };
  return structuredClone(Services).flatMap(({ Spec }) => {
    for (const one of Spec?.TaskTemplate.Networks ?? [])
      one.Target = Networks.find(({ ID }) => ID === one.Target)?.Name ?? one.Target ?? "";
    return Spec ? { ...blank, Spec } : [];
  });
}
