import type { ProjectPlaceJson } from "../../api/wire/release.ts";
import { isSender, senderAt, senderOfVersion } from "../../project/checkout/checkout.ts";
import { otherStacksOf } from "../../project/plan/check-project.ts";
import { undoneCommit } from "../../project/undoing/commits.ts";
import { someOf } from "../../project/undoing/finding.ts";
import { lineageOf } from "../project/git-commit.ts";
import type { Project } from "../project/open-project.ts";
import type { Session } from "../session.ts";
import type { Turn } from "./open-checkout.ts";

/** Compares the checkout's commit with the one that runs, and returns what the release records for later deploys. */
export async function recordTurn(
  turn: Turn,
  PulledAt: Record<string, string>,
): Promise<ProjectPlaceJson> {
  const { checkout, releases, place } = turn;
  const good = releases.filter(({ State }) => State === "deployed");
  const running = good.find(({ GitCommit }) => GitCommit !== "");
  const lineage = await lineageOf(checkout.folder, running?.GitCommit ?? "");
  if (running)
    turn.findings.unshift(
      ...undoneCommit(running, lineage, isSender(checkout, senderAt(running.Place))),
    );
  const versions = good.slice(0, 1).flatMap(({ Secrets, Configs }) => [...Secrets, ...Configs]);
  return {
    ...place,
    Checkout: {
      Name: checkout.name,
      CommitTime: lineage.time,
      Ancestors: lineage.ancestors,
      PathLabels: turn.pathLabels,
      Senders: Object.fromEntries(versions.map(({ ID }) => [ID, senderOfVersion(releases, ID)])),
      PulledAt,
    },
  };
}

/** Tells of a new stack whose project runs under another name. If only its folder has named it, that is a finding. */
export async function noteSecondStack(
  session: Session,
  { stack, isNamedByFolder }: Project,
  turn: Turn,
  { projectName }: { readonly projectName?: string | undefined },
): Promise<void> {
  const { client } = session;
  if (!isNamedByFolder && !projectName && turn.releases.length === 0) {
    const former = (await client.releases.listAll()).find(
      ({ Place }) => Place?.Folder === turn.place.Folder,
    );
    if (former)
      session.warn(
        `stack ${stack} is new, and has none of the data of stack ${former.Stack}, which was deployed from this folder too; to go on with that one, name the project ${former.Stack}`,
      );
  }
  if (!isNamedByFolder || turn.releases.length > 0 || turn.place.RepositoryMarks.length === 0)
    return;
  const others = otherStacksOf(await client.releases.listAll(), turn.place);
  if (others.length === 0) return;
  const text = `makes a second stack ${stack} with empty volumes, named after this folder, although the project runs as ${someOf(others)}; write \`name: ${others[0]}\` into the compose file, or use -p ${stack} for a copy`;
  turn.findings.push({ kind: "second-stack", text });
}
