import { stackLabel } from "../../api/syntax/stack-label.ts";
import { byText } from "../../base/lists.ts";
import { similarNames } from "../../client/text/similar-names.ts";
import { abbreviateNames } from "../../project/undo-checks/finding.ts";
import type { EnvCommand } from "../../project/variables/edit-stored.ts";
import { withCopiesInStore } from "../../project/variables/migrations/recorded-copies.ts";
import { removedNames, storedNames } from "../../project/variables/stored-files.ts";
import type { ReleaseSession } from "../releases/events.ts";
import { inTurn } from "../releases/in-turn.ts";
import { retryIfStackChanged } from "../releases/submit.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { suggestionLine, warnIfUnknown } from "../stacks/object-names.ts";
import {
  applyChange,
  type ChangeOptions,
  type ChangeOutcome,
  type EnvTarget,
} from "./apply-change.ts";

interface Options extends ChangeOptions {
  /** The user has typed the stack's name, so ask before storing the first variables under an unknown one. */
  readonly mayBeMistyped?: boolean;
}

/**
 * Changes a stack's stored variables. `commandFor` is called again if somebody else has changed the stack meanwhile. The
 * change may be urgent, so it waits for a release in progress, but not for deploys that are waiting or building.
 */
export function changeVariables(
  session: ReleaseSession,
  stack: string,
  commandFor: (target: EnvTarget) => EnvCommand,
  options: Options,
): Promise<ChangeOutcome> {
  const change = () => changeNow(session, stack, commandFor, options);
  return options.dryRun ? change() : inTurn(session, stack, { ...options, queue: false }, change);
}

function changeNow(
  session: ReleaseSession,
  stack: string,
  commandFor: (target: EnvTarget) => EnvCommand,
  options: Options,
): Promise<ChangeOutcome> {
  return retryIfStackChanged(session, stack, async () => {
    const target = await fetchTarget(session, stack);
    const { values } = target;
    const command = commandFor(target);
    const isEmpty =
      storedNames(values).length + removedNames(values).length + values.Imports.Files.length === 0;
    if (command.kind === "clear" && isEmpty) {
      await warnIfUnknown(session, "stack", stack);
      session.emit(notice(`Stack ${stack} has no stored variables.`));
      session.emit({ kind: "submitted", release: undefined });
      return { changesStore: false };
    }
    if (options.mayBeMistyped && isEmpty && values.Release === 0)
      await confirmNewStack(session, stack, options);
    return await applyChange(session, target, command, options);
  });
}

// Variables may be stored before the stack exists, so an unknown name cannot be rejected. Ask in case it is a typo.
async function confirmNewStack(
  session: OperationSession,
  stack: string,
  options: Options,
): Promise<void> {
  const services = await session.client.services.list();
  const stacks = [...new Set(services.flatMap(({ Spec }) => Spec.Labels[stackLabel] ?? []))];
  if (stacks.includes(stack) || stacks.length === 0) return;
  const hint = suggestionLine("stack", similarNames(stack, stacks));
  session.emit(
    warning(
      `there is no stack ${stack}, so only its first deploy and --env-from get these variables; the stacks are ${abbreviateNames(stacks.sort(byText))}. If the name is mistyped, \`skep env unset --all -p ${stack}\` takes them back${hint}`,
    ),
  );
  if (!options.dryRun && !options.yes)
    await session.confirm?.(`Store them under the name ${stack}?`);
}

async function fetchTarget(session: OperationSession, stack: string): Promise<EnvTarget> {
  const [releases, values] = await Promise.all([
    session.client.releases.list(stack),
    session.client.variables.values(stack),
  ]);
  return { stack, releases, values: withCopiesInStore(values) };
}
