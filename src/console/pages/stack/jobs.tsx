import { scheduleIn } from "../../../api/syntax/service-labels.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { none } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { Restart } from "../service/replace-tasks.tsx";
import { serviceHealth } from "../state/health.ts";
import { useLoaded } from "../state/use-polled.ts";
import { clockText } from "../time/clock.ts";

const resultsMax = 7;

const readRuns = (service: string) => api.jobRuns.list({ service });
const timeText = (time: string) => clockText(Date.parse(time) / 1000);

/** A card with a stack's jobs. Renders nothing if there are none. */
export function Jobs({ jobs }: { readonly jobs: readonly ServiceJson[] }) {
  if (jobs.length === 0) return null;
  const columns: Columns<ServiceJson> = {
    Name: ({ ID, Spec }) => <a href={href("services", ID)}>{Spec.Name}</a>,
    State: (job) => <Status {...serviceHealth(job)} />,
    Schedule: ({ Spec }) => {
      const { cron, timezone } = scheduleIn(Spec.Labels);
      if (cron === undefined) return none;
      return (
        <>
          <code class="tag">{cron}</code> <span class="hint">{timezone}</span>
        </>
      );
    },
    "Next run": ({ JobStatus }) =>
      JobStatus?.NextExecution ? timeText(JobStatus.NextExecution) : none,
    "Last results": (job) => <Results job={job} state={serviceHealth(job).text} />,
    Actions: (job) => <Restart service={job} />,
  };
  return (
    <Card title="Jobs">
      <Table label="Jobs" rows={jobs} keyOf={({ ID }) => ID} columns={columns} />
    </Card>
  );
}

function Results({ job, state }: { readonly job: ServiceJson; readonly state: string }) {
  const started = job.JobStatus?.LastExecution;
  const revision = `${started} ${state}`; // A change reloads the results.
  const { value, error } = useLoaded(readRuns, [job.ID], revision, 5_000);
  if (error !== undefined || value === undefined) return <LoadError of={{ error }} />;
  const runs = value.filter(({ Kind, EndedAt }) => Kind === "job" && EndedAt).slice(0, resultsMax);
  const [last] = runs;
  if (last === undefined) {
    const seconds = Date.parse(started ?? "") / 1000;
    return <span class="muted">{seconds > 0 ? `started ${clockText(seconds)}` : "none yet"}</span>;
  }
  return (
    <details class="results">
      <summary>
        {runs.toReversed().map(({ Name, State }) => (
          <span key={Name} class={State === "succeeded" ? "mark good" : "mark bad"} />
        ))}{" "}
        {last.State} {timeText(last.EndedAt ?? "")}
      </summary>
      {runs.map(({ Name, State, EndedAt = "", StopReason, Error: error }) => (
        <p key={Name} class={State === "succeeded" ? "note" : "note bad"}>
          {timeText(EndedAt)} {Name} {State}
          {(StopReason ?? error) && `: ${StopReason ?? error}`}
        </p>
      ))}
    </details>
  );
}
