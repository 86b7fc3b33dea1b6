/**
 * Orders groups of problems by their most urgent member, and the consequences within each group likewise. A cause
 * precedes its consequences. Equally urgent problems keep their order.
 */
export function urgentFirst<Problem>(
  groups: Iterable<readonly Problem[]>,
  urgencyOf: (problem: Problem) => number,
  isConsequence: (problem: Problem) => boolean,
): Problem[][] {
  const byUrgency = (a: Problem, b: Problem) =>
    Number(isConsequence(a)) - Number(isConsequence(b)) || urgencyOf(b) - urgencyOf(a);
  const highest = (group: readonly Problem[]) => Math.max(...group.map(urgencyOf));
  return [...groups]
    .map((group) => group.toSorted(byUrgency))
    .sort((a, b) => highest(b) - highest(a));
}
