import { type Mask, maskOf } from "../../api/syntax/variables/mask.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { storedNames } from "../../project/variables/stored-files.ts";
import type { Session } from "../session.ts";
import { lacksReleases } from "./release-calls.ts";

/** Undefined if the swarm is too old to keep variables. */
export function readValues(
  { client }: Pick<Session, "client">,
  stack: string,
): Promise<StackValuesJson | undefined> {
  return client.variables.values(stack).catch((error: unknown) => {
    if (!lacksReleases(error)) throw error;
    return undefined;
  });
}

/** Also undefined for a user who may not deploy the stack, and for a name that no stack with releases can have. */
export function readOwnValues(
  session: Pick<Session, "client">,
  stack: string,
): Promise<StackValuesJson | undefined> {
  return readValues(session, stack).catch(ignoring(400, 403, 404));
}

export async function readMask(session: Pick<Session, "client">, stack: string): Promise<Mask> {
  return maskOf((await readOwnValues(session, stack))?.Hidden ?? []);
}

/** Keeps the stored values of a stack out of the session's further output. Resolves with whether the stack has any. */
export async function hideStored(session: Session, stack: string): Promise<boolean> {
  const values = await readOwnValues(session, stack);
  session.hide?.(values?.Hidden ?? []);
  return values !== undefined && storedNames(values).length > 0;
}

/** What `stack rm` says of the variables, which stay like the data whose passwords they are. */
export async function printKeptVariables(session: Session, stack: string): Promise<void> {
  const variables = await session.client.variables.list(stack).catch(() => []);
  if (variables.length > 0)
    session.print(
      `Keeping the stored variables; \`skep env unset --all -p ${stack}\` deletes them.`,
    );
}
