import { useEffect, useState } from "preact/hooks";
import {
  isReleaseInProgress,
  type ReleaseJson,
  type ReleaseProgressJson,
  type ReleaseServiceJson,
} from "../../../api/wire/release.ts";
import { fetchLines } from "../../../client/text/fetch-texts.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { LogLines } from "../components/log-lines.tsx";
import { Card, Empty, Page, PropertyList } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { ServiceLink } from "../components/service-link.tsx";
import { Status } from "../components/status.tsx";
import { Table } from "../components/table.tsx";
import { none, timeText } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { useLoaded, usePolled } from "../state/use-polled.ts";
import { ReleaseChanges } from "./release-changes.tsx";
import { releaseHealth } from "./release-state.ts";
import { RollbackButton } from "./roll-back.tsx";

const actions: Readonly<Record<ReleaseServiceJson["Action"], string>> = {
  keep: "keep as it is",
  create: "create",
  update: "update",
  retry: "run again",
  record: "update without a run",
  remove: "remove",
};
const tones = {
  waiting: "idle",
  stays: "idle",
  working: "busy",
  done: "good",
  failed: "bad",
} as const;

export function ReleasePage({
  stack,
  number,
}: {
  readonly stack: string;
  readonly number: string;
}) {
  const { services } = useCluster();
  const polled = usePolled(api.releases.list, [stack], 2000);
  const releases = polled.value ?? [];
  const release = releases.find((candidate) => String(candidate.Number) === number);
  const subtitle = (
    <>
      {release && <Status {...releaseHealth(release, releases, services)} />}
      {release?.RollbackTo && <span>Rollback to {release.RollbackTo}</span>}
      <a href={href("releases", stack)}>All releases</a>
      <a href={href("stacks", stack)}>Stack {stack}</a>
    </>
  );
  return (
    <Page
      title={`Release ${number} of ${stack}`}
      subtitle={subtitle}
      actions={
        release && <RollbackButton release={release} releases={releases} onChange={polled.reload} />
      }
    >
      <Problems matches={({ Stack }) => Stack === stack} />
      <LoadError of={polled} />
      {polled.value && !release && (
        <Empty>There is no such release, or it has been pruned from the history.</Empty>
      )}
      {release && <Release release={release} releases={releases} />}
    </Page>
  );
}

interface Props {
  readonly release: ReleaseJson;
  readonly releases: readonly ReleaseJson[];
}

function Release({ release, releases }: Props) {
  const { Stack, State, User, CreatedAt, EndedAt, GitCommit, Files, Failure } = release;
  const number = String(release.Number);
  const full = useLoaded(api.releases.inspect, [Stack, number], "");
  const compose = full.value?.Compose;
  // Keep polling after a failure while services are still rolling back.
  const [isWorking, setWorking] = useState(false);
  const everyMs = isReleaseInProgress(release) || isWorking ? 1000 : undefined;
  // A brief response omits the specs and the compose file. It is also reloaded whenever `State` changes.
  const brief = useLoaded(api.releases.inspect, [Stack, number, { brief: 1 }], State, everyMs);
  const { Progress = [] } = brief.value ?? {};
  useEffect(() => setWorking(Progress.some((step) => step.State === "working")));
  // A deployed release gets no progress column.
  const progress = new Map(State === "deployed" ? [] : Progress.map((step) => [step.Name, step]));
  return (
    <>
      {Failure && (
        <Card title="Failure">
          <p class="notice bad">{Failure.Message}</p>
          <LogLines lines={Failure.Log === "" ? [] : Failure.Log.split("\n")} />
          <p>The services go back to their former settings, but a migration is not undone.</p>
        </Card>
      )}
      <div class="card">
        <PropertyList
          properties={{
            By: User,
            Created: CreatedAt && timeText(CreatedAt),
            Ended: EndedAt && timeText(EndedAt),
            Commit: GitCommit && (
              <code title={GitCommit}>{GitCommit.replace(/^([\da-f]{12})[\da-f]*/, "$1")}</code>
            ),
            Files: Files.join(", "),
          }}
        />
      </div>
      <Card title="Services">
        <LoadError of={brief} what="The progress" />
        <Table
          label="Services"
          rows={release.Services}
          keyOf={({ Name }) => Name}
          columns={{
            Name: ({ Name }) => <ServiceLink name={Name} />,
            Plan: ({ Action }) => actions[Action],
            ...(progress.size > 0 && {
              [Failure ? "Way back" : "Progress"]: ({ Name }: ReleaseServiceJson) => (
                <StepProgress step={progress.get(Name)} />
              ),
            }),
            Image: ({ Image }) =>
              Image ? (
                <code title={Image}>{Image.replace(/(sha256:[\da-f]{12})[\da-f]+/, "$1…")}</code>
              ) : (
                none
              ),
          }}
        />
      </Card>
      <ReleaseChanges release={release} releases={releases} />
      <LoadError of={full} what="The compose file" />
      {compose && (
        <Card title="Compose file">
          <details>
            <summary>The merged file, with its variables filled in</summary>
            <pre>{compose}</pre>
          </details>
        </Card>
      )}
    </>
  );
}

function StepProgress({ step }: { readonly step: ReleaseProgressJson | undefined }) {
  if (step === undefined) return none;
  const { State, ReadyTasks, WantedTasks, Note, IsUp, Fetches = [] } = step;
  const count = `${ReadyTasks} of ${WantedTasks} ready${IsUp ? ", still watched" : ""}`;
  const text = State === "working" ? count : State;
  return (
    <>
      <Status tone={tones[State]} text={text} />
      {Note && <p class="note">{Note}</p>}
      {fetchLines(Fetches).lines.map((line) => (
        <p key={line} class="note">
          {line}
        </p>
      ))}
    </>
  );
}
