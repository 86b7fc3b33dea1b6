import type { Problem } from "../gen/skep/Problem.ts";

/** Tells by what a problem or a warning is about whether a user is shown it. */
export type IsShown = (about: Pick<Problem, "kind" | "object" | "stack">) => boolean;
