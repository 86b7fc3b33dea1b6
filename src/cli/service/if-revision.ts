import { Option } from "commander";
import { invalid } from "../../project/values/values.ts";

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

/** The number in `--if-revision`, if it is given. */
export function expectedRevision({ ifRevision }: RevisionFlags): number | undefined {
  return ifRevision === undefined ? undefined : parseRevision("--if-revision", ifRevision);
}
