import { clausesOf } from "../../../../base/message-layout.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { groupsByRoot } from "../detection/conditions.ts";
import type { AlertUpdates } from "./plan-message.ts";

const headings = ["PROBLEM", "WORSE", "CHANGED", "BETTER", "OVER"] as const;

/** A lost host may have dozens of volumes with long advice, but the reader first needs to know what is down. */
const ranks = { cause: 0, consequence: 1, volume: 2, resolved: 3 };

/** A cause, followed by its consequences. */
interface Group {
  readonly heading: (typeof headings)[number];
  readonly problems: readonly Problem[];
}

/**
 * Builds a title such as "1 problem, and 2 problems are over". A root cause and its consequences count as one problem.
 */
export function titleOf(updates: AlertUpdates): string {
  const groups = groupsOf(updates);
  return headings
    .flatMap((heading) => {
      const { length } = groups.filter((group) => group.heading === heading);
      if (length === 0) return [];
      const count = length === 1 ? "1 problem" : `${length} problems`;
      const [singular, plural] = heading === "CHANGED" ? ["has", "have"] : ["is", "are"];
      const verb = length === 1 ? singular : plural;
      return heading === "PROBLEM" ? count : `${count} ${verb} ${heading.toLowerCase()}`;
    })
    .join(", and ");
}

export interface Paragraph {
  readonly text: string;
  /** A message that is too long leaves out the highest ranks. A cause never ranks higher than its consequences. */
  readonly rank: number;
}

/** Formats each problem as a summary line, followed by its advice unless the problem is resolved. */
export function paragraphsOf(updates: AlertUpdates): Paragraph[] {
  return groupsOf(updates).flatMap(({ heading, problems }) =>
    problems.map(({ text, severity, object }, index) => {
      const [summary, ...advice] = clausesOf(text);
      const line = `${index === 0 ? `${heading}:` : "↳"} ${summary}`;
      if (heading === "OVER") return { text: line, rank: ranks.resolved };
      const lines = [severity === "critical" ? `${line} (critical)` : line, ...advice];
      const consequenceRank = object === "volume" ? ranks.volume : ranks.consequence;
      return { text: lines.join("\n  "), rank: index === 0 ? ranks.cause : consequenceRank };
    }),
  );
}

function groupsOf(updates: AlertUpdates): Group[] {
  const { begun, over, worse = [], better = [], changed = [], causes = [] } = updates;
  return [
    // A group that contains an already reported problem, such as the cause of a new one, counts as worse.
    ...groupsByRoot([...causes, ...changed, ...worse, ...begun]).map((problems): Group => {
      if (problems.every((problem) => begun.includes(problem)))
        return { heading: "PROBLEM", problems };
      const isWorse = problems.some(
        (problem) => begun.includes(problem) || worse.includes(problem),
      );
      return { heading: isWorse ? "WORSE" : "CHANGED", problems };
    }),
    ...groupsByRoot(better).map((problems): Group => ({ heading: "BETTER", problems })),
    ...groupsByRoot(over).map((problems): Group => ({ heading: "OVER", problems })),
  ];
}
