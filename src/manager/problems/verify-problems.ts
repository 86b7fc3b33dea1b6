import type { Problem } from "../../gen/skep/Problem.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { stackLabel } from "../../model/validate/annotations.ts";
import { problemOf } from "./problem.ts";

/** Pure: a faulty backup is a problem until `volume verify` succeeds. */
export function verifyProblems({ id, labels, backups }: Volume): Problem[] {
  if (!backups?.verification?.fault) return [];
  const subject = { object: "volume", objectId: id, name: id, stack: labels[stackLabel] ?? "" };
  const text = `${backups.verification.fault.slice(0, 350)}; make a new one, and run "skep volume verify ${id}"`;
  return [problemOf(subject, "backup", text, "verify")];
}
