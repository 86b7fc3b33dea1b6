import { volumeSettingsIn } from "../../../api/syntax/volume-labels.ts";
import type { ClusterVolumeJson } from "../../../api/wire/cluster-volume.ts";
import type { VolumeBackupJson } from "../../../api/wire/volume-backup.ts";
import { errorMessage } from "../../../base/errors.ts";
import { formatBytes } from "../../../base/size.ts";
import { hasReason } from "../../../client/routes/api-error.ts";
import { backupProgressText, restoreLimitNotes } from "../../../client/text/volume-texts.ts";
import { callConsole } from "../api/client.ts";
import { api } from "../api/daemon.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, ErrorNotice, PropertyList } from "../components/page.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { Age, timeText } from "../components/values.tsx";
import { useLoaded, usePolled } from "../state/use-polled.ts";
import { RestoreButton } from "./restore-button.tsx";

interface Props {
  readonly volume: ClusterVolumeJson;
  /** The volume's name as given in the URL. */
  readonly name: string;
  readonly onChange: () => void;
}

/** What `skep volume backups` shows, with buttons for `volume backup` and `volume restore`. */
export function Backups(props: Props) {
  const { ID, Labels } = props.volume;
  const { schedule = "none", timezone, keep } = volumeSettingsIn(Labels);
  const status = usePolled(api.backups.status, [props.name], 2000);
  const { Pending = [], Running, Last, Next, Error: failure, Verification } = status.value ?? {};
  // Changes when a backup has been made, and when the removal of expired ones starts or ends.
  const listRevision = `${Last?.ID} ${Running?.Phase === "expiring"}`;
  const backUp = () =>
    callConsole("/console/volume/backup", { name: props.name }).then(status.reload);
  const button = (
    <ConfirmButton
      label="Back up now"
      needs={["volume.backup", props.name]}
      title={`Back up ${ID}`}
      action={backUp}
    >
      <p>Its containers are frozen for a moment, while the last changes are copied.</p>
    </ConfirmButton>
  );
  return (
    <Card title="Backups" actions={status.value && button}>
      <LoadError of={status} />
      <PropertyList
        properties={{
          Schedule: <code>{schedule}</code>,
          "Time zone": timezone,
          Retention: keep,
          "Next backup": !Running && Next && timeText(Next),
          "Last pause": Last && `${(Last.Pause / 1e9).toFixed(1)} s`,
        }}
      />
      {Pending.length > 0 && (
        <p role="status">
          <Status tone="busy" text={backupProgressText(Running)} />
        </p>
      )}
      <ErrorNotice error={failure ? `The last backup failed: ${failure}` : undefined} />
      {Verification?.Last?.Error && (
        <ErrorNotice error={`The last verification failed: ${Verification.Last.Error}`} />
      )}
      {Last?.Warning && <p class="notice busy">{Last.Warning}</p>}
      {status.value && <BackupList {...props} revision={listRevision} />}
    </Card>
  );
}

// An unreadable snapshot must not hide the backups that can be restored.
async function listReadable(
  name: string,
): Promise<{ backups: VolumeBackupJson[]; warning?: string }> {
  try {
    return { backups: await api.backups.list(name) };
  } catch (error) {
    if (!hasReason(error, "incomplete-listing")) throw error;
    return {
      backups: await api.backups.list(name, { partial: true }),
      warning: errorMessage(error),
    };
  }
}

// Each listing runs restic on the repository, so the list is read only when a backup has changed it.
function BackupList({ name, onChange, revision }: Props & { readonly revision: string }) {
  const loaded = useLoaded(listReadable, [name], revision);
  const { rows, more } = useFirstRows((loaded.value?.backups ?? []).toReversed(), 15);
  const columns: Columns<VolumeBackupJson> = {
    Time: ({ Time }) => timeText(Time),
    Age: ({ Time }) => <Age time={Time} />,
    Size: ({ Size }) => formatBytes(Size),
    Node: ({ Hostname, Late }) => (Late ? `${Hostname} (while it was cut off)` : Hostname),
    ID: ({ ID }) => <code>{ID.slice(0, 8)}</code>,
    Actions: (backup) => <RestoreButton name={name} backup={backup} onChange={onChange} />,
  };
  return (
    <>
      <LoadError of={loaded} />
      {loaded.value?.warning && <p class="notice busy">{loaded.value.warning}</p>}
      {restoreLimitNotes(loaded.value?.backups ?? []).map((note) => (
        <p key={note} class="notice busy">
          {note}
        </p>
      ))}
      {rows.length > 0 && (
        <Table label="Backups" rows={rows} keyOf={({ ID }) => ID} columns={columns} />
      )}
      {rows.length === 0 && loaded.error === undefined && (
        <Empty>{loaded.value ? "The volume has no backups yet." : "Reading the repository…"}</Empty>
      )}
      {more}
    </>
  );
}
