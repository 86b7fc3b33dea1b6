import { type Mask, masksOf } from "../../api/syntax/variables/mask.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { storedNames } from "../../project/variables/stored-files.ts";
import { notice, type OperationSession } from "../session.ts";

/**
 * Fetches a stack's stored variables. Undefined if the user may not deploy the stack, its name is invalid for releases,
 * or the daemon is dockerd.
 */
export function readValuesIfAllowed(
  session: Pick<OperationSession, "client">,
  stack: string,
): Promise<StackValuesJson | undefined> {
  return session.client.variables.values(stack).catch(ignoring(400, 403, 404));
}

/** Returns a function that redacts the stack's stored values in a message or diff. */
export async function readMask(
  session: Pick<OperationSession, "client">,
  stack: string,
): Promise<Mask> {
  return masksOf((await readValuesIfAllowed(session, stack))?.Hidden ?? []).message;
}

/** Redacts a stack's stored values from the session's further output. Resolves with whether the stack has any. */
export async function redactStoredValues(
  session: OperationSession,
  stack: string,
): Promise<boolean> {
  const values = await readValuesIfAllowed(session, stack);
  session.hide?.(values?.Hidden ?? []);
  return values !== undefined && storedNames(values).length > 0;
}

/** Notes that `stack rm` retains the stored variables, since they may be passwords for the retained data. */
export async function printRetainedVariables(
  session: OperationSession,
  stack: string,
): Promise<void> {
  const variables = await session.client.variables.list(stack).catch(() => []);
  if (variables.length > 0)
    session.emit(
      notice(`Keeping the stored variables; \`skep env unset --all -p ${stack}\` deletes them.`),
    );
}
