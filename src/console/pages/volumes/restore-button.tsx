import { useState } from "preact/hooks";
import type { VolumeBackupJson } from "../../../api/wire/volume-backup.ts";
import { confirmedQuery } from "../../../client/text/volume-texts.ts";
import { callConsole } from "../api/client.ts";
import { api } from "../api/daemon.ts";
import { Allowed } from "../components/allowed.tsx";
import { Dialog } from "../components/dialog.tsx";
import { ErrorNotice } from "../components/page.tsx";
import { Age, timeText } from "../components/values.tsx";
import { useLoaded } from "../state/use-polled.ts";

interface Props {
  /** The volume's name as given in the URL. */
  readonly name: string;
  readonly backup: VolumeBackupJson;
  readonly onChange: () => void;
}

/** Opens a dialog that lists what `volume restore` would change, and restores exactly that. */
export function RestoreButton(props: Props) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <Allowed to={["volume.restore", props.name]}>
        <button type="button" onClick={() => setOpen(true)}>
          Restore
        </button>
      </Allowed>
      {open && <RestoreDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function RestoreDialog({
  name,
  backup,
  onChange,
  onClose,
}: Props & { readonly onClose: () => void }) {
  const at = backup.ID;
  const { value: plan, error } = useLoaded(api.backups.planRestore, [name, { at }], "");
  const action =
    plan &&
    ((fields: FormData) =>
      callConsole("/console/volume/restore", {
        name,
        ...confirmedQuery(plan),
        giveUpHost: fields.has("give-up-host"),
      }).then(onChange));
  return (
    <Dialog
      title={`Restore ${backup.Volume}`}
      onClose={onClose}
      {...(action && { submit: { label: "Restore", danger: true, action } })}
    >
      <p>
        These volumes get the data of <strong>{timeText(backup.Time)}</strong> (
        <Age time={backup.Time} />
        ):
      </p>
      <ul aria-label="Volumes to restore">
        {plan?.Volumes.map(({ ID, Services }) => (
          <li key={ID}>
            <code>{ID}</code>
            {Services.length > 0 && `, which restarts ${Services.join(", ")}`}
          </li>
        ))}
      </ul>
      {!plan &&
        (error ? <ErrorNotice error={error} /> : <p role="status">Reading the repository…</p>)}
      <p>
        The present data stays as a stale copy, to which <code>skep volume use</code> returns.
      </p>
      <label>
        <input type="checkbox" name="give-up-host" /> Go ahead although the volume's old host
        answers or holds a lease (<code>--give-up-host</code>). Two copies may then be in use.
      </label>
    </Dialog>
  );
}
