import type { Revision } from "../../gen/skep/Revision.ts";

/** An open revision. `fields` override the defaults. */
export function newRevision(number: number, fields: Partial<Revision> = {}): Revision {
  return {
    number,
    spec: null,
    specVersion: null,
    createdAt: null,
    author: "",
    release: 0,
    cause: "CAUSE_UPDATE",
    restores: 0,
    outcome: "REVISION_OPEN",
    leftFailing: false,
    expectsExit: false,
    hadBadResponses: false,
    ...fields,
  };
}
