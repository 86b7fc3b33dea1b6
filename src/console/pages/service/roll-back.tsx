import { useState } from "preact/hooks";
import type { RollbackPreviewJson } from "../../../api/wire/console-cluster.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { Allowed } from "../components/allowed.tsx";
import { Dialog } from "../components/dialog.tsx";
import { Diff } from "../components/diff.tsx";
import { ErrorNotice } from "../components/page.tsx";
import { RestoreValues } from "../components/restore-values.tsx";
import { useConsoleCall } from "../state/use-console-call.ts";
import { changeService } from "./change-service.ts";

interface Props {
  readonly service: ServiceJson;
  /** A revision in place of the default target. */
  readonly to?: number | undefined;
}

/** Shows what a rollback would change, and then starts it. */
export function RollBack({ service, to }: Props) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <Allowed to={["service.rollback", service.ID, to ?? 0]}>
        <button type="button" onClick={() => setOpen(true)}>
          {to === undefined ? "Roll back" : `Restore ${to}`}
        </button>
      </Allowed>
      {open && <RollbackDialog service={service} to={to} onClose={() => setOpen(false)} />}
    </>
  );
}

function RollbackDialog({ service, to, onClose }: Props & { readonly onClose: () => void }) {
  const [specAtOpen] = useState(JSON.stringify(service.Spec));
  const [restoreValues, setRestoreValues] = useState(false);
  const query = { id: service.ID, to };
  const { value: preview, error } = useConsoleCall<RollbackPreviewJson>(
    "/console/service/rollback-preview",
    query,
  );
  // A second rollback undoes the first, and the cluster may have rolled back by itself while the dialog was open. The
  // page notices even a scaling, and `ifRevision` covers the moment before it does.
  const action = async (fields: FormData) => {
    if (JSON.stringify(service.Spec) !== specAtOpen)
      throw new Error(
        "The service has changed meanwhile. Close this dialog, and look at it again.",
      );
    const { ifRevision } = preview ?? {};
    await changeService(service, "rollback", fields, { to, restoreValues, ifRevision });
  };
  return (
    <Dialog
      title={`Roll back ${service.Spec.Name}${to === undefined ? "" : ` to revision ${to}`}`}
      {...(preview && { submit: { label: "Roll back", action } })}
      onClose={onClose}
    >
      {preview?.risk && <p class="notice busy">{preview.risk}</p>}
      <p>A rollback makes these changes:</p>
      {error ? (
        <ErrorNotice error={error} />
      ) : (
        <Diff text={preview ? preview.diff || "No setting differs." : "Comparing…"} />
      )}
      <RestoreValues checked={restoreValues} onChange={setRestoreValues} />
    </Dialog>
  );
}
