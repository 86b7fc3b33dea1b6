import { useState } from "preact/hooks";
import { acceptHeader } from "../../../api/wire/guard.ts";
import { isUpdatePaused, updateReason } from "../../../api/wire/reasons.ts";
import type { ServiceJson, ServiceSpecJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { Allowed } from "../components/allowed.tsx";
import { acceptedIn } from "../components/answers.tsx";
import { Dialog } from "../components/dialog.tsx";
import { LoadedDiff } from "../components/diff.tsx";
import { Card, ErrorNotice } from "../components/page.tsx";
import { RestoreValues } from "../components/restore-values.tsx";
import { taskHealth } from "../state/health.ts";
import { useAction } from "../state/use-action.ts";
import { usePolled } from "../state/use-polled.ts";
import { changeService } from "./change-service.ts";

interface Props {
  readonly service: ServiceJson;
}

/** The progress of an unfinished update or rollback. */
export function UpdateProgress({ service }: Props) {
  const { ID, UpdateStatus = {}, ServiceStatus } = service;
  const { State = "", Message } = UpdateStatus;
  const filters = JSON.stringify({ service: [ID], "up-to-date": ["true"] });
  const { value: tasks = [] } = usePolled(api.tasks.list, [{ filters }], 1500);
  const { busy, error, run } = useAction();
  const done = tasks.filter((task) => taskHealth(task).tone === "good").length;
  const total = Math.max(done, ServiceStatus?.DesiredTasks ?? 0);
  // An update waiting on its canary is not paused, but can be resumed to continue the rollout.
  const verbsWhileRunning =
    updateReason(service)?.kind === "canary" ? ["Resume", "Pause"] : ["Pause"];
  const buttons = (State.endsWith("paused") ? ["Resume"] : verbsWhileRunning).map((verb, index) => (
    <button
      key={index}
      type="button"
      aria-disabled={busy}
      onClick={() => run(() => api.services[verb === "Pause" ? "pause" : "resume"](ID))}
    >
      {verb}
    </button>
  ));
  return (
    <Card
      title={State.startsWith("rollback") ? "Rollback" : "Update"}
      actions={<Allowed to={["service.pause", ID]}>{buttons}</Allowed>}
    >
      <progress
        class="update-progress"
        aria-label="Tasks that are up to date"
        value={done}
        max={total}
      />
      <p role="status">
        {done} of {total} tasks are up to date: {Message}.
      </p>
      <ErrorNotice error={error} />
    </Card>
  );
}

/** Warns that a change will resume a paused update. Belongs in every change dialog except scaling. */
export function PausedWarning({ service }: Props) {
  if (!isUpdatePaused(service)) return null;
  return <p class="notice busy">This change resumes the paused update.</p>;
}

/** Shows what a rollback would change, and then starts it. `to` chooses a revision in place of the default target. */
export function RollBack({
  service,
  to,
  onWarnings,
}: Props & { readonly to?: number; readonly onWarnings: (texts: string[]) => void }) {
  const [specAtOpen, setSpecAtOpen] = useState<string>();
  const [restoreValues, setRestoreValues] = useState(false);
  // A second rollback undoes the first, and the cluster may have rolled back by itself while the dialog was open.
  const requireUnchanged = (spec: ServiceSpecJson): ServiceSpecJson => {
    if (JSON.stringify(spec) === specAtOpen) return spec;
    throw new Error("The service has changed meanwhile. Close this dialog, and look at it again.");
  };
  const action = (fields: FormData) =>
    changeService(service.ID, requireUnchanged, {
      rollback: to ?? "previous",
      restoreValues,
      headers: { [acceptHeader]: acceptedIn(fields) },
    }).then(onWarnings);
  return (
    <>
      <Allowed to={["service.rollback", service.ID, to ?? 0]}>
        <button type="button" onClick={() => setSpecAtOpen(JSON.stringify(service.Spec))}>
          {to === undefined ? "Roll back" : `Restore ${to}`}
        </button>
      </Allowed>
      {specAtOpen && (
        <Dialog
          title={`Roll back ${service.Spec.Name}${to === undefined ? "" : ` to revision ${to}`}`}
          submit={{ label: "Roll back", action }}
          onClose={() => {
            setSpecAtOpen(undefined);
            setRestoreValues(false);
          }}
        >
          <p>A rollback makes these changes:</p>
          <LoadedDiff path="/console/rollback-diff" query={{ id: service.ID, to }} />
          <RestoreValues checked={restoreValues} onChange={setRestoreValues} />
        </Dialog>
      )}
    </>
  );
}
