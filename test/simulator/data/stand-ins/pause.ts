/** How the running command waits. */
export const commandTime = { async sleep(_ms: number): Promise<void> {} };

export async function pause(interrupted: AbortSignal, ms: number): Promise<boolean> {
  await commandTime.sleep(Math.max(ms, 500));
  return !interrupted.aborted;
}

/** Does nothing: simulated time passes only while the command itself waits. */
export async function repeatUntil(): Promise<void> {}

export function adaptivePollDelay(
  interrupted: AbortSignal,
  leastMs: number,
): () => Promise<boolean> {
  return () => pause(interrupted, leastMs);
}
