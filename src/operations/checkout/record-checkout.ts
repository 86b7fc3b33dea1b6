import { existsSync } from "node:fs";
import type {
  CheckoutFactsJson,
  PrivateContentJson,
  ProjectPlaceJson,
} from "../../api/wire/release.ts";
import { senderOfVersion } from "../../project/checkout/checkout.ts";
import { type RunningStack, secondStackFindings } from "../../project/plan/check-project.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { lineageOf } from "../project/git-commit.ts";
import type { Project } from "../project/project.ts";
import { type OperationSession, warning } from "../session.ts";
import { listExpiries } from "../stacks/expiries.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";
import type { UnreadFile } from "./source-findings.ts";

/** The checkout's metadata, which the release stores for later deploys, and its facts for the change guard. */
export async function recordCheckout(
  { checkout, releases, place, pathLabels }: CheckoutDeploy,
  PulledAt: Record<string, string>,
  unreadFiles: readonly UnreadFile[],
  PrivateContents: readonly PrivateContentJson[],
): Promise<{ Place: ProjectPlaceJson; CheckoutFacts: CheckoutFactsJson }> {
  const deployed = releases.filter(({ State }) => State === "deployed");
  const running = deployed.find(({ GitCommit }) => GitCommit !== "");
  const lineage = await lineageOf(checkout.folder, running?.GitCommit ?? "");
  // Remember which checkout uploaded each secret and config of the newest deployed release.
  const versions = deployed.slice(0, 1).flatMap(({ Secrets, Configs }) => [...Secrets, ...Configs]);
  const Checkout = {
    Name: checkout.name,
    CommitTime: lineage.time,
    Ancestors: lineage.ancestors,
    PathLabels: pathLabels,
    Senders: Object.fromEntries(versions.map(({ ID }) => [ID, senderOfVersion(releases, ID)])),
    PulledAt,
  };
  return {
    Place: { ...place, Checkout },
    CheckoutFacts: {
      Lineage: lineage.position,
      GoneFiles: unreadFiles.flatMap(({ path, isGone }) => (isGone ? path : [])),
      IneffectiveFiles: unreadFiles.flatMap(({ path, hasEffect }) => (hasEffect ? [] : path)),
      PrivateContents,
    },
  };
}

/**
 * Detects that a new stack's project is already deployed under another name. This is a finding if the stack name merely
 * defaults to the folder name, and otherwise at most a warning.
 */
export async function checkDuplicateStack(
  session: OperationSession,
  { isNamedByFolder, chosenBy }: Project,
  { stack, services, model }: RunningStack & { readonly model: StackModel },
  { checkout, releases, place, isPreview, findings }: CheckoutDeploy,
): Promise<void> {
  if (releases.length + services.length > 0 || chosenBy.projectName) return;
  const all = await session.client.releases.listAll();
  if (!isNamedByFolder) {
    const other = all.find(({ Place }) => Place?.Folder === place.Folder)?.Stack;
    if (other)
      session.emit(
        warning(
          `stack ${stack} is new, and has none of the data of stack ${other}, which was deployed from this folder too; to go on with that one, name the project ${other}`,
        ),
      );
    return;
  }
  if (isPreview || all.length === 0) return;
  const previews = (await listExpiries(session)).map(({ Stack }) => Stack);
  const permanent = all.filter(({ Stack }) => !previews.includes(Stack));
  const serviceNames = model.services.map(({ name }) => name);
  const project = { stack, place, checkout: checkout.name, serviceNames, exists: existsSync };
  findings.push(...secondStackFindings(project, permanent));
}
