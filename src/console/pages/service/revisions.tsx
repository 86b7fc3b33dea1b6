import type { RevisionJson } from "../../../api/wire/revision.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { describeRevision, revisionRole } from "../../../client/text/revision-texts.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card } from "../components/page.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { Age, none } from "../components/values.tsx";
import { useLoaded } from "../state/use-polled.ts";
import { RollBack } from "./roll-back.tsx";

interface Props {
  readonly service: ServiceJson;
}

const tones = { open: "idle", completed: "good", failed: "bad" } as const;

/** The service's revisions, as in `skep service history`. Renders nothing while there is only one. */
export function Revisions({ service }: Props) {
  // Revisions are stored in the service, so reload whenever its version changes.
  const loaded = useLoaded(api.services.revisions, [service.ID], service.Version.Index);
  const { rows, more } = useFirstRows(loaded.value ?? [], 4);
  if (rows.length < 2 && loaded.error === undefined) return null;
  const columns: Columns<RevisionJson> = {
    Revision: (revision) => (
      <>
        {revision.Number}{" "}
        {revisionRole(revision) && <span class="tag">{revisionRole(revision)}</span>}
      </>
    ),
    Outcome: ({ Outcome }) => <Status tone={tones[Outcome]} text={Outcome} />,
    Created: ({ CreatedAt }) => <Age time={CreatedAt} />,
    By: ({ Author }) => Author || none,
    Change: (revision) => describeRevision(revision) || none,
    Action: (revision) =>
      revision.IsCurrent ? none : <RollBack service={service} to={revision.Number} />,
  };
  return (
    <Card title="Revisions">
      <LoadError of={loaded} />
      <Table
        label="Revisions"
        rows={rows}
        keyOf={(revision) => String(revision.Number)}
        columns={columns}
      />
      {more}
    </Card>
  );
}
