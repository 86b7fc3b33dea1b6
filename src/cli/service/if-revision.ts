import { Option } from "commander";
import type { ServiceJson } from "../../api/wire/service.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";

export interface RevisionFlags {
  readonly ifRevision?: string;
}

/** Printed advice has this flag, because somebody may follow it after the next update. */
export function ifRevisionOption(): Option {
  return new Option("--if-revision <revision>", "only if the service is still at this revision");
}

export function parseRevision(flag: string, text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw invalid(flag, text, "the number of a revision, which `skep service history` lists");
}

/** Inspects a service. Throws FAILED_PRECONDITION if `--if-revision` names another revision than its current one. */
export async function inspectAtRevision(
  { client }: Session,
  name: string,
  { ifRevision }: RevisionFlags,
): Promise<ServiceJson> {
  const expected =
    ifRevision === undefined ? undefined : parseRevision("--if-revision", ifRevision);
  const service = await client.services.inspect(name);
  if (expected === undefined) return service;
  const current = (await client.services.revisions(service.ID)).find(({ IsCurrent }) => IsCurrent);
  if (current?.Number === expected) return service;
  const { Name } = service.Spec;
  throw failedPrecondition(
    `service ${Name} is at revision ${current?.Number}, not ${expected}, so nothing was changed; to see what has happened, run \`skep service history ${Name}\``,
  );
}
