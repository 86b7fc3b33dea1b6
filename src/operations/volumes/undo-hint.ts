import type { StaleCopyJson } from "../../api/wire/cluster-volume.ts";
import { notice, type OperationSession } from "../session.ts";
import { getVolumes } from "../stacks/volume-calls.ts";
import type { WaitChoice } from "../wait/await-outcome.ts";

/** Runs `replace`, which replaces a volume's data, then names the command that brings the previous data back. */
export async function withUndoHint(
  session: OperationSession,
  id: string,
  { quiet, detach }: WaitChoice,
  replace: () => Promise<void>,
): Promise<void> {
  if (quiet || detach) return await replace();
  const before = await staleCopiesOf(session, id);
  await replace();
  if (session.interrupted.aborted) return;
  const previous = (await staleCopiesOf(session, id)).find(
    (copy) => !before.some((other) => other.ID === copy.ID),
  );
  if (previous)
    session.emit(
      notice(
        `the former data is set aside; \`skep volume use ${id} ${previous.Hostname} --copy ${previous.ID}\` returns to it`,
      ),
    );
}

// Best effort: the volume may not exist yet, and a hint must not fail the command.
async function staleCopiesOf(session: OperationSession, id: string): Promise<StaleCopyJson[]> {
  const volumes = await getVolumes(session, id).catch(() => []);
  return volumes.find(({ ID }) => ID === id)?.StaleCopies ?? [];
}
