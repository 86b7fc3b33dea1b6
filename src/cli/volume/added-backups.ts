import { backupLabels } from "../../api/syntax/volume-labels.ts";
import type { RepositoryJson } from "../../api/wire/swarm-repository.ts";
import { formatBytes } from "../../base/size.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import type { Session } from "../session.ts";

/** Prints which volumes the default schedule is about to add to the repository, and which it cannot. */
export async function printAddedBackups(session: Session): Promise<void> {
  const repository = await session.client.repository.inspect();
  for (const line of addedBackupLines(repository, session.now())) session.print(line);
}

function addedBackupLines({ Volumes }: Pick<RepositoryJson, "Volumes">, nowMs: number): string[] {
  if (Volumes === undefined) return [];
  const { Added, Unsaved, Keep, From } = Volumes;
  const minutes = Math.ceil((Date.parse(From) - nowMs) / 60_000);
  const when = minutes > 0 ? `in about ${minutes} min` : "now";
  const added = [
    `These volumes have no schedule, so they are backed up daily (keep: ${Keep}), first ${when}:`,
    ...Added.map(({ ID, Size }) => `  ${escapeControl(ID)} (${formatBytes(Size)})`),
    `To leave one out, give it the label ${backupLabels.schedule}=off.`,
  ];
  const unsaved = [
    "These volumes cannot be backed up, because they belong to single nodes and not to the swarm:",
    ...Unsaved.map((name) => `  ${escapeControl(name)}`),
  ];
  return [...(Added.length > 0 ? added : []), ...(Unsaved.length > 0 ? unsaved : [])];
}
