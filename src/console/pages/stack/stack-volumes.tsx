import { volumeSettingsIn } from "../../../api/syntax/volume-labels.ts";
import { type ClusterVolumeJson, isTracked } from "../../../api/wire/cluster-volume.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { backupText } from "../../../client/text/volume-texts.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card } from "../components/page.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { none, timeText } from "../components/values.tsx";
import { stackOf } from "../stacks/stack-list.tsx";
import { useLoaded, usePolled } from "../state/use-polled.ts";
import { baseVolumeColumns, VolumeState } from "../volumes/volume-table.tsx";

interface Props {
  readonly stack: string;
  readonly services: readonly ServiceJson[];
}

const columns: Columns<ClusterVolumeJson> = {
  ...baseVolumeColumns,
  State: (volume) => <VolumeState volume={volume} />,
  // A "tracked" volume has a single valid copy in the cluster.
  "Last backup": (volume) => (isTracked(volume) ? <LastBackup volume={volume} /> : none),
};

/** The volumes that a stack owns or uses. */
export function StackVolumes({ stack, services }: Props) {
  const polled = usePolled(api.clusterVolumes.list, [], 5000);
  const rows = (polled.value ?? []).filter(
    (volume) =>
      stackOf({ Spec: volume }) === stack ||
      services.some(({ Spec }) => volume.Users.includes(Spec.Name)),
  );
  return (
    <Card title="Volumes">
      <LoadError of={polled} />
      {polled.value && rows.length === 0 && <p class="muted">The stack has no volumes.</p>}
      {rows.length > 0 && (
        <Table
          label="Volumes"
          rows={rows}
          keyOf={({ ID, NodeID }) => ID + NodeID}
          columns={columns}
        />
      )}
    </Card>
  );
}

function LastBackup({ volume }: { readonly volume: ClusterVolumeJson }) {
  const { schedule = "none" } = volumeSettingsIn(volume.Labels);
  const revision = [volume.LastBackup, volume.BackupError, schedule].join();
  const status = useLoaded(api.backups.status, [volume.ID], revision, 60_000);
  const next = status.value?.Next;
  return (
    <>
      {backupText(volume, Date.now()) || "never"}
      <p class="hint">{next ? `Next: ${timeText(next)}` : `Schedule: ${schedule}`}</p>
      <LoadError of={status} what="The next backup" />
    </>
  );
}
