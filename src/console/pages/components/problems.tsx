import "./problems.css";
import type { ComponentChild } from "preact";
import type { ProblemJson } from "../../../api/wire/problem.ts";
import { clausesOf } from "../../../base/message-layout.ts";
import { href } from "../navigation/location.ts";
import { byUrgency, matchingGroups, problemTone } from "../state/problems.ts";
import { useProblems } from "../state/use-problems.ts";
import { Card } from "./page.tsx";
import { Status } from "./status.tsx";
import { Age, timeText } from "./values.tsx";

/** Problems beyond this count are collapsed. */
const shownMax = 4;

/** These hold the swarm until a person decides, so they concern every page. */
const holdingKinds = ["held", "node-ahead"];

/** The problems that match, as in `skep status`. Renders nothing if there are none. */
export function Problems({ matches }: { readonly matches: (problem: ProblemJson) => boolean }) {
  const groups = matchingGroups(
    useProblems(),
    (problem) => holdingKinds.includes(problem.Kind) || matches(problem),
  );
  const [worst] = byUrgency(groups.flat());
  if (worst === undefined) return null;
  const rows = groups.map(
    ([cause, ...consequences]) =>
      cause && <Row key={cause.ID} problem={cause} consequences={consequences} />,
  );
  return (
    <div class={`problems ${worst.SilencedUntil ? "idle" : problemTone(worst)}`}>
      <Card title="Needs attention">
        <CollapsibleRows rows={rows} />
      </Card>
    </div>
  );
}

function CollapsibleRows({ rows }: { readonly rows: readonly ComponentChild[] }) {
  return (
    <>
      {rows.slice(0, shownMax)}
      {rows.length > shownMax && (
        <details>
          <summary class="muted">and {rows.length - shownMax} more</summary>
          {rows.slice(shownMax)}
        </details>
      )}
    </>
  );
}

interface RowProps {
  readonly problem: ProblemJson;
  readonly consequences?: readonly ProblemJson[];
}

function Row({ problem, consequences = [] }: RowProps) {
  const [summary, ...advice] = clausesOf(problem.Text);
  const { Severity, Since, SilencedUntil } = problem;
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
      <p class="muted">{summary}</p>
      {advice.map((line) => (
        <p key={line} class="hint">
          {line}
        </p>
      ))}
      <CollapsibleRows
        rows={consequences.map((consequence) => <Row key={consequence.ID} problem={consequence} />)}
      />
    </div>
  );
}

function linkOf({ Object: object, ObjectID, Kind }: ProblemJson): string | undefined {
  if (object === "service" || object === "node") return href(`${object}s`, ObjectID);
  if (object === "stack") return href("releases", ObjectID);
  if (object === "volume") return href("volumes", ObjectID);
  return object === "site" || Kind === "route" ? href("routes") : undefined;
}
