import { getPriority, setPriority } from "node:os";
import { serveCalls } from "../../../base/async/call-thread.ts";
import { compilePattern } from "./pattern.ts";
import { type SiftJob, sift } from "./sift.ts";

// The program of the threads that search logs. Only its types may be imported.

const niceness = 5;
/** A thread serves only one search. */
let matches: ((line: string) => boolean) | undefined;

const methods = {
  check: (pattern: string): void => void compilePattern(pattern),
  sift({ pattern, job }: { readonly pattern: string; readonly job: SiftJob }) {
    matches ??= compilePattern(pattern);
    return sift(job, matches);
  },
};

export type SearchThreadMethods = typeof methods;

// On Linux, each thread has its own priority.
if (getPriority() < niceness) setPriority(niceness);
serveCalls(methods);
