import type { StaleCopyJson } from "../../api/wire/cluster-volume.ts";
import type { Session, WaitFlags } from "../session.ts";
import { getVolumes } from "./volume-calls.ts";

/** Runs `replace`, which gives a volume other data, and then prints the command that returns to the former data. */
export async function withUndoHint(
  session: Session,
  id: string,
  { quiet, detach }: WaitFlags,
  replace: () => Promise<void>,
): Promise<void> {
  if (quiet || detach) return await replace();
  const before = await staleCopiesOf(session, id);
  await replace();
  if (session.interrupted.aborted) return;
  const former = (await staleCopiesOf(session, id)).find(
    (copy) => !before.some((other) => other.ID === copy.ID),
  );
  if (former)
    session.print(
      `the former data is set aside; \`skep volume use ${id} ${former.Hostname} --copy ${former.ID}\` returns to it`,
    );
}

// The volume may not exist yet, and no command may fail for the sake of a hint.
async function staleCopiesOf(session: Session, id: string): Promise<StaleCopyJson[]> {
  const volumes = await getVolumes(session, id).catch(() => []);
  return volumes.find(({ ID }) => ID === id)?.StaleCopies ?? [];
}
