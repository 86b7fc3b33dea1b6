import type { FailureJson } from "../../../api/wire/problem.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { LogLines } from "../components/log-lines.tsx";
import { Card } from "../components/page.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Age } from "../components/values.tsx";
import { useLoaded } from "../state/use-polled.ts";

/** The service's task failures, newest first, as in `skep service failures`. Renders nothing if there are none. */
export function Failures({ service: { ID, Version } }: { readonly service: ServiceJson }) {
  // Failure records are stored in the service, so reload whenever its version changes.
  const loaded = useLoaded(api.services.failures, [ID], Version.Index);
  const { rows, more } = useFirstRows((loaded.value ?? []).toReversed(), 4);
  if (rows.length === 0 && loaded.error === undefined) return null;
  return (
    <Card title="Failures">
      <LoadError of={loaded} />
      {rows.map((failure) => (
        <Failure key={failure.TaskID + failure.Time} failure={failure} />
      ))}
      {more}
    </Card>
  );
}

function Failure({ failure }: { readonly failure: FailureJson }) {
  // `Count` is the number of failures since the previous record, including this one.
  const { TaskName, Node, Image, Time, Cause, Count, Log, LogError, MemoryKills } = failure;
  return (
    <>
      <details class="failure">
        <summary>
          <strong>{Cause.replace(/^task: /, "")}</strong>
          {" · "}
          <span class="muted">
            <Age time={Time} />, {TaskName}
            {Node && ` on ${Node}`}, {Image.replace(/@.*/, "")}
          </span>{" "}
          {MemoryKills && <span class="tag unbroken">OOM kills: {MemoryKills}</span>}
        </summary>
        <LogLines lines={Log} />
        {(LogError || Log.length === 0) && (
          <p class="muted">{LogError || "The task has written no log."}</p>
        )}
      </details>
      {Count > 1 && (
        <p class="muted">
          {Count === 2 ? "1 more failure" : `${Count - 1} more failures`} without a record
        </p>
      )}
    </>
  );
}
