import { everyFinding, isHarmful, wildcardOf } from "../../api/syntax/findings.ts";
import { ClusterError } from "../../base/errors.ts";
import type { GuardAnswers } from "../../gen/skep/GuardAnswers.ts";
import type { GuardFinding } from "../../gen/skep/GuardFinding.ts";
import type { GuardFindings } from "../../gen/skep/GuardFindings.ts";
import type { GuardMode } from "../../gen/skep/GuardMode.ts";
import { isAccepted } from "../../model/guard-answers.ts";
import type { Transaction } from "../../store/store-view.ts";
import type { ControlDeps } from "./methods.ts";

export interface GuardedRequest {
  readonly guard?: GuardMode;
  readonly answers?: GuardAnswers | null;
  /** A rollback restores labels, whose answers were given for another write. */
  readonly rollback?: boolean;
  /** Set if the write belongs to a `docker stack deploy`. */
  readonly dockerDeploy?: object | null;
}

interface GuardedResponse {
  readonly findings?: GuardFindings;
}

/** Findings are sent in headers, so those beyond this limit are summarized as one. */
const perPrefixMax = 5;

/**
 * Like `store.update`, but runs the change guard, which compares the state before and after the write. A finding that
 * needs an answer aborts the write, and the others are added to the result.
 */
export function guardedUpdate<T extends object>(
  { store, clock, admissions = [] }: Pick<ControlDeps, "store" | "clock" | "admissions">,
  request: GuardedRequest,
  write: (tx: Transaction) => T,
): Promise<T & GuardedResponse> {
  return store.update((tx) => {
    const comparisons =
      request.guard === "GUARD_SKIP"
        ? []
        : admissions.flatMap(
            (admission) => admission.beginComparison?.(tx, store.begin(), clock.now()) ?? [],
          );
    const result = write(tx);
    const findings = comparisons.flatMap((compare) =>
      compare(request.rollback ?? false, Boolean(request.dockerDeploy)),
    );
    return { ...result, ...judgeFindings(findings, request) };
  });
}

/** Returns the findings for the response of a write. Throws FAILED_PRECONDITION if one of them needs an answer. */
export function judgeFindings(
  findings: readonly GuardFinding[],
  request: GuardedRequest,
): GuardedResponse {
  const reported = reportFindings(findings, request);
  const open = reported.findings?.items.filter(({ isAnswered }) => !isAnswered) ?? [];
  const refused = open.filter(({ kind }) => request.guard === "GUARD_REJECT" || isHarmful(kind));
  if (refused.length === 0) return reported;
  const answered = reported.findings?.items.filter(({ isAnswered }) => isAnswered) ?? [];
  throw new ClusterError("FAILED_PRECONDITION", refusalText(refused, answered, request), {
    details: { findings: JSON.stringify(refused) },
  });
}

/** Returns the findings for the response of a dry run. Those that the request names are known to the client. */
export function reportFindings(
  findings: readonly GuardFinding[],
  request: GuardedRequest = {},
): GuardedResponse {
  const names = request.answers?.names.filter((answer) => answer !== everyFinding) ?? [];
  const unknown = findings
    .filter(({ name }) => !isAccepted({ answers: { names } }, name))
    .map((finding) => ({
      ...finding,
      isAnswered: finding.isAnswered || isAccepted(request, finding.name),
    }));
  return unknown.length === 0 ? {} : { findings: { items: summarize(unknown) } };
}

function summarize(findings: readonly GuardFinding[]): GuardFinding[] {
  const groups = Map.groupBy(
    findings,
    ({ name, isAnswered }) => `${wildcardOf(name)} ${isAnswered}`,
  );
  return [...groups.values()].flatMap((group) => {
    const omitted = group.slice(perPrefixMax);
    const [first] = omitted;
    // Summarizing a single finding would save nothing.
    if (first === undefined || omitted.length === 1) return group;
    const text = `${omitted.length} more findings of this kind are not listed`;
    const name = wildcardOf(first.name);
    const summary = { ...first, name, answer: name, service: "", text, advice: "" };
    return [...group.slice(0, perPrefixMax), summary];
  });
}

// Docker's clients print only this text. `skep` and the console word their own from the findings.
function refusalText(
  findings: readonly GuardFinding[],
  answered: readonly GuardFinding[],
  { rollback }: GuardedRequest,
): string {
  const names = [...new Set(findings.map(({ name }) => name))].join(",");
  // The new label replaces the one that was sent, so it repeats the answers that still count.
  const label = [...new Set([...answered, ...findings].map(({ answer }) => answer))].join(",");
  return [
    ...findings.map(({ text, advice }) => (advice === "" ? text : `${text}; ${advice}`)),
    rollback
      ? `the rollback is refused; if you mean it, repeat it with skep, and add the flag "--accept ${names}"`
      : `the change is refused; if you mean it, repeat it and add the service label "skep.accept=${label}", or give skep the flag "--accept ${names}"`,
  ].join("\n");
}
