import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import { problemOf } from "./problem.ts";

/** Reports a backup that failed verification, until `volume verify` succeeds. */
export function verifyProblems(volume: Volume): Problem[] {
  const { id, backups } = volume;
  if (!backups?.verification?.fault) return [];
  // Truncate the fault, so that the advice fits within the length limit of a problem's text.
  const text = `${backups.verification.fault.slice(0, 350)}; make a new one, and run "skep volume verify ${id}"`;
  return [problemOf(volumeSubject(volume), "backup", text, "verify")];
}
