import { createdWithoutExpiry, lifetimeForm, readLifetimeMs } from "../../api/syntax/lifetime.ts";
import type { ExpiryJson } from "../../api/wire/expiry.ts";
import { ignoreUnknownRoute } from "../../client/routes/api-error.ts";
import { invalid } from "../../project/values/values.ts";
import { pause } from "../pause.ts";
import { withRetry } from "../retry-request.ts";
import { Interrupted, type OperationSession } from "../session.ts";
import { listStackServices } from "./stack-state.ts";

const pollMs = 300;
/** How long to wait for a stack's removal. The leader continues after this command gives up. */
const removalTimeoutMs = 15 * 60_000;

/** Throws INVALID_ARGUMENT for a wrong value of --expires. */
export function checkLifetime(text: string | undefined): void {
  if (text !== undefined && readLifetimeMs(text) === undefined)
    throw invalid("--expires", text, lifetimeForm);
}

/**
 * Throws, before anything is built, if the stack cannot be given this expiry. If a stack of that name is being removed,
 * waits for that first.
 */
export async function checkExpiry(
  session: OperationSession,
  stack: string,
  text: string,
): Promise<void> {
  if (isNever(text)) return;
  const existingExpiry = await awaitPendingRemoval(session, stack);
  if (existingExpiry !== undefined) return;
  if ((await listStackServices(session, stack)).length > 0)
    throw new Error(createdWithoutExpiry(stack));
}

/** The confirmation message for `--expires`. */
export function expiryText(stack: string, text: string): string {
  return isNever(text)
    ? `Stack ${stack} does not expire.`
    : `Stack ${stack} expires ${text} after this deploy, with its own volumes.`;
}

/** Lists the expiries of all stacks. Empty with dockerd. */
export async function listExpiries({ client }: OperationSession): Promise<ExpiryJson[]> {
  return (await client.stacks.expiries().catch(ignoreUnknownRoute)) ?? [];
}

/** Lets the leader remove a stack with its own volumes, and waits for that. */
export async function removeStackAndVolumes(
  session: OperationSession,
  stack: string,
): Promise<void> {
  await withRetry(session, () => session.client.stacks.end(stack, { volumes: true }));
  await awaitPendingRemoval(session, stack);
}

function isNever(lifetime: string): boolean {
  return readLifetimeMs(lifetime) === 0;
}

// Waits while the stack is being removed, then returns its expiry, if it has one.
async function awaitPendingRemoval(
  session: OperationSession,
  stack: string,
): Promise<ExpiryJson | undefined> {
  const untilMs = session.now() + removalTimeoutMs;
  const note = `stack ${stack} is still being removed; \`skep stack ls\` lists it until that is done`;
  while (session.now() < untilMs) {
    const all = await withRetry(session, () => session.client.stacks.expiries());
    const expiry = all.find(({ Stack }) => Stack === stack);
    if (!expiry?.Ending) return expiry;
    if (!(await pause(session.interrupted, pollMs))) throw new Interrupted(`interrupted: ${note}`);
  }
  throw new Error(note);
}
