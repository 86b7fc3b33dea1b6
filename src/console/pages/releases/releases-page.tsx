import type { ReleaseJson } from "../../../api/wire/release.ts";
import { api } from "../api/daemon.ts";
import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, TableCard } from "../components/table.tsx";
import { Age, none, Tags } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { usePolled } from "../state/use-polled.ts";
import { changedNames, releaseHealth } from "./release-state.ts";
import { RollbackButton } from "./roll-back.tsx";

const list = (stack?: string) =>
  stack === undefined ? api.releases.listAll() : api.releases.list(stack);

/** The releases of one stack, or of all. */
export function ReleasesPage({ stack }: { readonly stack: string | undefined }) {
  const { services } = useCluster();
  const polled = usePolled(list, [stack]);
  const all = polled.value ?? [];
  const filter = useFilter("Filter releases");
  const matching = all
    .filter((release) => {
      const { text } = releaseHealth(release, all, services);
      return filter.matches(
        release.Stack,
        text,
        release.User,
        release.GitCommit,
        ...changedNames(release),
      );
    })
    .sort((a, b) => Date.parse(b.CreatedAt ?? "") - Date.parse(a.CreatedAt ?? ""));
  const { rows, more } = useFirstRows(matching, 30);
  const columns: Columns<ReleaseJson> = {
    Release: (release) => (
      <a href={href("releases", release.Stack, String(release.Number))}>
        {release.Stack} {release.Number}
      </a>
    ),
    State: (release) => <Status {...releaseHealth(release, all, services)} />,
    Created: ({ CreatedAt = "" }) => <Age time={CreatedAt} />,
    By: ({ User }) => User || none,
    Commit,
    Changes,
    Actions: (release) => (
      <RollbackButton release={release} releases={all} onChange={polled.reload} />
    ),
  };
  return (
    <Page
      title={stack === undefined ? "Releases" : `Releases of ${stack}`}
      subtitle={
        stack === undefined ? (
          "Each deploy or rollback of a stack is a release."
        ) : (
          <a href={href("stacks", stack)}>Stack {stack}</a>
        )
      }
      actions={filter.field}
    >
      <Problems matches={({ Kind, Stack }) => (stack ? Stack === stack : Kind === "release")} />
      <LoadError of={polled} />
      <TableCard
        label="Releases"
        rows={rows}
        keyOf={(release) => `${release.Stack} ${release.Number}`}
        columns={columns}
        more={more}
      />
      {all.length > 0 && rows.length === 0 && <Empty>No release matches the filter.</Empty>}
      {polled.value?.length === 0 && (
        <Empty>
          There are no releases yet. <code>skep deploy</code> and the{" "}
          <a href={href("stacks")}>editor of stacks</a> make them.
        </Empty>
      )}
    </Page>
  );
}

/** The abbreviated commit hash, with any suffix that follows it. */
export function Commit({ GitCommit }: ReleaseJson) {
  return GitCommit ? <code>{GitCommit.replace(/^([\da-f]{8})[\da-f]*/, "$1")}</code> : none;
}

/** Summarizes a release's changes, and its error if it failed. */
export function Changes(release: ReleaseJson) {
  return (
    <>
      <Tags texts={changedNames(release)} />
      {release.RollbackTo && <p class="note">Rollback to {release.RollbackTo}</p>}
      {release.Failure && <p class="note bad">{withoutTaskId(release.Failure.Message)}</p>}
    </>
  );
}

function withoutTaskId(message: string): string {
  return message.replace(/ task [\da-z]{25}:( task:)?/, "");
}
