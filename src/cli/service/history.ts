import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { RevisionJson } from "../../api/wire/revision.ts";
import { describeRevision, revisionRole } from "../../client/text/revision-texts.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import { redactStoredValues } from "../../operations/stacks/stored-values.ts";
import { type OpenSession, printList, type Session } from "../session.ts";
import { type Column, checkFormat, formatHelp } from "../text/list.ts";

const columns: readonly Column[] = [
  ["REVISION", "Number"],
  ["OUTCOME", "Outcome"],
  ["ROLE", "Role"],
  ["CREATED", "Created"],
  ["BY", "Author"],
  ["IMAGE", "Image"],
  ["DESCRIPTION", "Description"],
  ["CREATED AT", "CreatedAt", "hidden"],
  ["RELEASE", "Release", "hidden"],
];

/** Adds `skep service history`. */
export function addServiceHistory(service: Command, open: OpenSession): void {
  service
    .command("history")
    .description("List the revisions of a service, newest first")
    .argument("<service>")
    .option("--format <format>", formatHelp)
    .action((name: string, options: { format?: string }) => listHistory(open(), name, options));
}

async function listHistory(session: Session, name: string, options: { format?: string }) {
  checkFormat(options.format);
  const revisions = await session.client.services.revisions(name);
  const stack = revisions[0]?.Spec?.Labels[stackLabel];
  if (stack) await redactStoredValues(session, stack);
  const rows = revisions.map((revision) => rowOf(revision, session.now()));
  printList(session, columns, rows, options);
}

function rowOf(revision: RevisionJson, nowMs: number): string[] {
  const { Outcome, CreatedAt, Author, Release, Image } = revision;
  return [
    String(revision.Number),
    Outcome,
    revisionRole(revision),
    formatAge(nowMs - parseTime(CreatedAt)),
    Author,
    Image.replace(/@.*/, ""),
    describeRevision(revision),
    CreatedAt,
    Release > 0 ? String(Release) : "",
  ];
}
