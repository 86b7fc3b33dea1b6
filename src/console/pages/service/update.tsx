import { isUpdatePaused, updateReason } from "../../../api/wire/reasons.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { callConsole } from "../api/client.ts";
import { api } from "../api/daemon.ts";
import { Allowed } from "../components/allowed.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, ErrorNotice } from "../components/page.tsx";
import { taskHealth } from "../state/health.ts";
import { useAction } from "../state/use-action.ts";
import { usePolled } from "../state/use-polled.ts";

interface Props {
  readonly service: ServiceJson;
}

/** The progress of an unfinished update or rollback. */
export function UpdateProgress({ service }: Props) {
  const { ID, UpdateStatus = {}, ServiceStatus } = service;
  const { State = "", Message } = UpdateStatus;
  const filters = JSON.stringify({ service: [ID], "up-to-date": ["true"] });
  const polled = usePolled(api.tasks.list, [{ filters }], 1500);
  const { busy, error, run } = useAction();
  const done = polled.value?.filter((task) => taskHealth(task).tone === "good").length;
  const total = Math.max(done ?? 0, ServiceStatus?.DesiredTasks ?? 0);
  // An update waiting on its canary is not paused, but can be resumed to continue the rollout.
  const verbsWhileRunning =
    updateReason(service)?.kind === "canary" ? ["Resume", "Pause"] : ["Pause"];
  const pause = () => api.services.pause(ID);
  const resume = () => callConsole("/console/service/resume", { id: ID });
  const buttons = (State.endsWith("paused") ? ["Resume"] : verbsWhileRunning).map((verb, index) => (
    <button
      key={index}
      type="button"
      aria-disabled={busy}
      onClick={() => run(verb === "Pause" ? pause : resume)}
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
        {done !== undefined && `${done} of ${total} tasks are up to date: `}
        {Message}.
      </p>
      <LoadError of={polled} />
      <ErrorNotice error={error} />
    </Card>
  );
}

/** Warns that a change will resume a paused update. Belongs in every change dialog except scaling. */
export function PausedWarning({ service }: Props) {
  if (!isUpdatePaused(service)) return null;
  return <p class="notice busy">This change resumes the paused update.</p>;
}
