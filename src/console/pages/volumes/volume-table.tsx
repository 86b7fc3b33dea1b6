import "./volumes.css";
import { type ClusterVolumeJson, isTracked } from "../../../api/wire/cluster-volume.ts";
import { formatBytes } from "../../../base/size.ts";
import {
  backupText,
  staleCopyCommand,
  staleCopyText,
  transferText,
  volumeNotes,
} from "../../../client/text/volume-texts.ts";
import { ServiceLink } from "../components/service-link.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { none } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { volumeHealth } from "../state/health.ts";
import { sortedByName } from "../state/sort.ts";
import { MoveVolume } from "./move-volume.tsx";

interface Props {
  readonly volumes: readonly ClusterVolumeJson[];
  readonly onChange: () => void;
}

/** The leading columns shared by all volume tables. */
export const baseVolumeColumns: Columns<ClusterVolumeJson> = {
  // A "tracked" volume has a single valid copy in the cluster.
  Name: (volume) =>
    isTracked(volume) ? <a href={href("volumes", volume.ID)}>{volume.ID}</a> : volume.ID,
  Node: ({ NodeID, Hostname }) => (NodeID ? <a href={href("nodes", NodeID)}>{Hostname}</a> : none),
  Size: ({ NodeID, Policy, Size }) => (NodeID && Policy !== "external" ? formatBytes(Size) : none),
};

/** The volume table, as in `skep volume ls --cluster`. */
export function VolumeTable({ volumes, onChange }: Props) {
  const nowMs = Date.now();
  const columns: Columns<ClusterVolumeJson> = {
    ...baseVolumeColumns,
    "Used by": ({ Users }) =>
      Users.length === 0 ? (
        none
      ) : (
        <span class="row">
          {Users.map((user) => (
            <ServiceLink key={user} name={user} />
          ))}
        </span>
      ),
    Policy: ({ Policy }) => Policy,
    State: (volume) => <VolumeState volume={volume} />,
    "Last backup": (volume) => backupText(volume, nowMs) || none,
    "Stale copies": ({ ID, StaleCopies }) =>
      StaleCopies.length === 0
        ? none
        : StaleCopies.map((copy) => (
            <p key={copy.ID} class="note">
              {staleCopyText(copy, nowMs)}. To switch to it, run{" "}
              <code>{staleCopyCommand(ID, copy)}</code>
            </p>
          )),
    Actions: (volume) => <MoveVolume volume={volume} onChange={onChange} />,
  };
  // Omit the node from a movable ("follow") volume's key, so that its row and any open dialog survive a move.
  const keyOf = ({ ID, NodeID, Policy }: ClusterVolumeJson) =>
    Policy === "follow" ? ID : `${ID} ${NodeID}`;
  return (
    <Table label="Volumes" rows={sortedByName(volumes, keyOf)} keyOf={keyOf} columns={columns} />
  );
}

export function VolumeState({ volume }: { readonly volume: ClusterVolumeJson }) {
  const { ID, Transfer } = volume;
  // During a transfer, drop the note, which only repeats the progress.
  const notes = volumeNotes(Transfer ? { ...volume, Note: "" } : volume, Date.now());
  const hasProgress = Transfer?.Stage === "copying" && Transfer.TotalBytes > 0;
  return (
    <>
      <Status {...volumeHealth(volume)} />
      {Transfer && (
        <div class="note transfer">
          <progress
            aria-label={`Transfer of ${ID}`}
            {...(hasProgress && { value: Transfer.CopiedBytes, max: Transfer.TotalBytes })}
          />
          <p>{transferText(Transfer)}</p>
        </div>
      )}
      {notes.map((note) => (
        <p key={note} class="note">
          {note}
        </p>
      ))}
    </>
  );
}
