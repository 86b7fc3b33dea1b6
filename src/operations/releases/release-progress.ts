import type { ReleaseJson, ReleaseProgressJson } from "../../api/wire/release.ts";
import { fetchLines } from "../../client/text/fetch-texts.ts";
import { progressReporter } from "../progress.ts";
import type { OperationSession } from "../session.ts";

type ReleaseStatus = Pick<ReleaseJson, "Progress" | "Failure">;

/** With more services than this, only those in progress are listed, so that the display fits a terminal. */
const linesMax = 20;
const stuckMs = 15_000;

/** Returns a function that reports a release's progress. A log gets only each service's outcome, and why one is stuck. */
export function releaseProgress(
  session: OperationSession,
): (release: ReleaseStatus, footer?: readonly string[]) => void {
  const showProgress = progressReporter(session);
  let firstSeen = new Map<string, { readonly line: string; readonly sinceMs: number }>();
  return ({ Progress: steps = [], Failure }, footer = []) => {
    const head = Failure ? [`Going back: ${Failure.Message}`] : [];
    const lineOf = (step: ReleaseProgressJson) => stepLine(step, Failure !== undefined);
    const working = steps.filter(({ State }) => State === "working");
    const shown = steps.length <= linesMax ? steps : working.slice(0, linesMax);
    const nowMs = session.now();
    const reasons = steps.filter((step) => !hasEnded(step) && step.Note !== "").map(reasonLine);
    firstSeen = new Map(
      reasons.map((line) => {
        // Ignore numbers when comparing reasons, such as the progress of a volume move.
        const key = line.replaceAll(/\b\d\S*/g, "");
        return [key, firstSeen.get(key) ?? { line, sinceMs: nowMs }];
      }),
    );
    const stuckLines = [...firstSeen.values()].flatMap(({ line, sinceMs }) =>
      nowMs - sinceMs >= stuckMs ? line : [],
    );
    const fetches = fetchLines(steps.flatMap(({ Fetches = [] }) => Fetches));
    showProgress(
      [...head, ...shown.map(lineOf), ...fetches.lines, ...footer],
      [
        ...head,
        ...steps.filter(hasEnded).map(lineOf),
        ...stuckLines,
        ...fetches.logLines,
        ...footer,
      ],
    );
  };
}

function hasEnded({ State }: ReleaseProgressJson): boolean {
  return State !== "waiting" && State !== "working";
}

function reasonLine({ Name, State, Note }: ReleaseProgressJson): string {
  return `${Name}: ${State === "waiting" ? "waiting " : ""}${Note}`.trimEnd();
}

function stepLine(step: ReleaseProgressJson, isRollingBack: boolean): string {
  const { Name, State, ReadyTasks, WantedTasks, Note } = step;
  if (State === "waiting") return reasonLine(step);
  if (hasEnded(step)) return `${Name}: ${isRollingBack && State === "done" ? "back" : State}`;
  return `${Name}: ${ReadyTasks}/${WantedTasks} ${isRollingBack ? "back" : "ready"}${Note && `; ${Note}`}`;
}
