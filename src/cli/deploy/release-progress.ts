import type { ReleaseJson, ReleaseProgressJson } from "../../api/wire/release.ts";
import { Progress } from "../output/progress.ts";
import type { Session } from "../session.ts";

type Standing = Pick<ReleaseJson, "Progress" | "Failure">;

/** Of more services, those that wait or are done are not listed, so that the lines fit on a terminal. */
const linesMax = 20;
const stuckMs = 15_000;

/**
 * Returns a function that shows how far a release is. A pipe gets only the outcome of each service, and the reason
 * why one is stuck.
 */
export function releaseProgress(session: Session): (release: Standing) => void {
  const progress = new Progress(session);
  let seen = new Map<string, { readonly line: string; readonly sinceMs: number }>();
  return ({ Progress: steps = [], Failure }) => {
    const head = Failure ? [`Going back: ${Failure.Message}`] : [];
    const lineOf = (step: ReleaseProgressJson) => stepLine(step, Failure !== undefined);
    const working = steps.filter(({ State }) => State === "working");
    if (session.terminal) {
      const shown = steps.length <= linesMax ? steps : working.slice(0, linesMax);
      return progress.show([...head, ...shown.map(lineOf)]);
    }
    const nowMs = session.now();
    const reasons = steps.filter((step) => !hasEnded(step) && step.Note !== "").map(reasonLine);
    seen = new Map(
      reasons.map((line) => {
        // A reason stays the same while only its figures change, as in a volume's move.
        const key = line.replaceAll(/\b\d\S*/g, "");
        return [key, seen.get(key) ?? { line, sinceMs: nowMs }];
      }),
    );
    const lasting = [...seen.values()].flatMap(({ line, sinceMs }) =>
      nowMs - sinceMs >= stuckMs ? line : [],
    );
    progress.show([...head, ...steps.filter(hasEnded).map(lineOf), ...lasting]);
  };
}

function hasEnded({ State }: ReleaseProgressJson): boolean {
  return State !== "waiting" && State !== "working";
}

function reasonLine({ Name, State, Note }: ReleaseProgressJson): string {
  return `${Name}: ${State === "waiting" ? "waiting " : ""}${Note}`.trimEnd();
}

function stepLine(step: ReleaseProgressJson, isWayBack: boolean): string {
  const { Name, State, ReadyTasks, WantedTasks, Note } = step;
  if (State === "waiting") return reasonLine(step);
  if (hasEnded(step)) return `${Name}: ${isWayBack && State === "done" ? "back" : State}`;
  return `${Name}: ${ReadyTasks}/${WantedTasks} ${isWayBack ? "back" : "ready"}${Note && `; ${Note}`}`;
}
