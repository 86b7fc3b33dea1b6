import { labelAnswerOf } from "../../../api/syntax/findings.ts";
import type { GuardFinding } from "../../../gen/skep/GuardFinding.ts";
import type { Finding } from "./finding.ts";
import type { LabelledService } from "./guarded-state.ts";

/** Marks the findings that the labels of the written services answer. */
export function withLabelAnswers(
  findings: readonly Finding[],
  before: readonly LabelledService[],
  after: readonly LabelledService[],
  nowMs: number,
): GuardFinding[] {
  return findings.map((finding) => {
    const [deployed, written] = [answersNear(finding, before), answersNear(finding, after)];
    const services = [...new Set([...deployed.keys(), ...written.keys()])].map((service) => ({
      service,
      before: deployed.get(service) ?? [],
      after: written.get(service) ?? [],
    }));
    const answer = labelAnswerOf(finding, services, nowMs);
    const advice = [finding.advice, answer.advice].filter(Boolean).join("; ");
    return { ...finding, ...answer, advice };
  });
}

// The answers of the services that may answer the finding, by their names.
function answersNear(finding: Finding, services: readonly LabelledService[]) {
  const near = services.filter(
    ({ name, stack }) => stack === finding.stack || name === finding.service,
  );
  return new Map(near.map(({ name, answers }) => [name, answers]));
}
