import "./problems.css";
import type { ProblemJson } from "../../api/wire/problem.ts";
import { href } from "../navigation/location.ts";
import { byUrgency, problemTone } from "../state/problems.ts";
import { useProblems } from "../state/use-problems.ts";
import { Card } from "./page.tsx";
import { Status } from "./status.tsx";
import { Age, timeText } from "./values.tsx";

/** Further problems are folded away. */
const shownMax = 4;

/** The list of `skep status`. It is left out while it is empty or cannot be read. */
export function Problems({ matches }: { readonly matches: (problem: ProblemJson) => boolean }) {
  const problems = byUrgency(useProblems().filter(matches));
  const [worst] = problems;
  if (worst === undefined) return null;
  const rows = problems.map((problem) => <Row key={problem.ID} problem={problem} />);
  return (
    <div class={`problems ${worst.SilencedUntil ? "idle" : problemTone(worst)}`}>
      <Card title="Needs attention">
        {rows.slice(0, shownMax)}
        {rows.length > shownMax && (
          <details>
            <summary class="muted">and {rows.length - shownMax} more</summary>
            {rows.slice(shownMax)}
          </details>
        )}
      </Card>
    </div>
  );
}

function Row({ problem }: { readonly problem: ProblemJson }) {
  const { Severity = "problem", Since, SilencedUntil } = problem;
  const link = linkOf(problem);
  const name = <strong>{problem.Name}</strong>;
  return (
    <div class="problem">
      <p class="row">
        <Status tone={problemTone(problem)} text={Severity} />
        {link === undefined ? name : <a href={link}>{name}</a>}
        {Since && (
          <span class="hint">
            began <Age time={Since} />
          </span>
        )}
        {SilencedUntil && <span class="tag">silenced until {timeText(SilencedUntil)}</span>}
      </p>
      <p class="muted">{problem.Text}</p>
    </div>
  );
}

function linkOf({ Object: object, ObjectID, Kind }: ProblemJson): string | undefined {
  if (object === "service" || object === "node") return href(`${object}s`, ObjectID);
  if (object === "stack") return href("releases", ObjectID);
  if (object === "volume") return href("volumes", ObjectID);
  return object === "site" || Kind === "route" ? href("routes") : undefined;
}
