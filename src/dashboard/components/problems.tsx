import type { ProblemJson } from "../../api/wire/problem.ts";
import { api } from "../api/daemon.ts";
import { href } from "../navigation/location.ts";
import { usePolled } from "../state/use-polled.ts";
import { Card } from "./page.tsx";

/** Further problems are folded away. */
const shownMax = 6;

/** The list of `skep status`. It is left out while it is empty or cannot be read. */
export function Problems({ matches }: { readonly matches: (problem: ProblemJson) => boolean }) {
  const { value, error } = usePolled(api.swarm.problems, []);
  const all = error === undefined ? (value?.Problems ?? []) : [];
  const problems = all.filter(matches);
  if (problems.length === 0) return null;
  const rows = problems.map((problem) => <Row key={problem.ID} problem={problem} />);
  return (
    <Card title="Needs attention">
      {rows.slice(0, shownMax)}
      {rows.length > shownMax && (
        <details>
          <summary class="muted">and {rows.length - shownMax} more</summary>
          {rows.slice(shownMax)}
        </details>
      )}
    </Card>
  );
}

function Row({ problem }: { readonly problem: ProblemJson }) {
  const link = linkOf(problem);
  const name = <strong>{problem.Name}</strong>;
  return (
    <p class="problem">
      <span class="mark bad" />
      {link === undefined ? name : <a href={link}>{name}</a>}
      <span class="muted">{problem.Text}</span>
    </p>
  );
}

function linkOf({ Object: object, ObjectID, Kind }: ProblemJson): string | undefined {
  if (object === "service" || object === "node") return href(`${object}s`, ObjectID);
  if (object === "stack") return href("releases", ObjectID);
  if (object === "volume") return href("volumes", ObjectID);
  return object === "site" || Kind === "route" ? href("routes") : undefined;
}
