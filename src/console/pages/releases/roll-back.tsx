import { useState } from "preact/hooks";
import type { RollbackJson } from "../../../api/wire/console-stack.ts";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import { callConsole } from "../api/client.ts";
import { Allowed } from "../components/allowed.tsx";
import { Answers, acceptedIn } from "../components/answers.tsx";
import { ConfirmButton, Dialog } from "../components/dialog.tsx";
import { Diff } from "../components/diff.tsx";
import { ErrorNotice } from "../components/page.tsx";
import { RestoreValues } from "../components/restore-values.tsx";
import { navigate } from "../navigation/location.ts";
import { useConsoleCall } from "../state/use-console-call.ts";
import { lastSuccessfulRelease } from "./release-state.ts";

interface Props {
  readonly release: ReleaseJson;
  /** Must include all releases of the stack. */
  readonly releases: readonly ReleaseJson[];
  readonly onChange: () => void;
}

const migrationNote = (
  <p class="notice busy">Going back does not undo a migration: the data stays as it is.</p>
);

/** The button that returns to an earlier release or undoes a running one, if either is possible. */
export function RollbackButton({ release, releases, onChange }: Props) {
  const [isOpen, setOpen] = useState(false);
  const { Stack: stack, Number: number, State } = release;
  if (State === "deploying") {
    const undo = () => callConsole("/console/release/undo", { stack, number }).then(onChange);
    return (
      <ConfirmButton
        label="Undo"
        needs={["stack.undo", stack]}
        title={`Undo release ${number} of ${stack}`}
        action={undo}
      >
        <p>The deploy ends, and the services get their former settings again.</p>
        {migrationNote}
      </ConfirmButton>
    );
  }
  if (State !== "deployed" || lastSuccessfulRelease(releases, stack)?.Number === number)
    return null;
  return (
    <>
      <Allowed to={["stack.rollback", stack]}>
        <button type="button" onClick={() => setOpen(true)}>
          Roll back to {number}
        </button>
      </Allowed>
      {isOpen && <RollbackDialog stack={stack} to={number} onClose={() => setOpen(false)} />}
    </>
  );
}

interface DialogProps {
  readonly stack: string;
  readonly to: number;
  readonly onClose: () => void;
}

function RollbackDialog({ stack, to, onClose }: DialogProps) {
  const path = "/console/release/rollback";
  const [restoreValues, setRestoreValues] = useState(false);
  // Without `diff`, the endpoint only previews the rollback. Sending the previewed diff back performs it.
  const { value: preview, error } = useConsoleCall<RollbackJson>(path, {
    stack,
    to,
    restoreValues,
  });
  const action = async (fields: FormData) => {
    const body = { stack, to, restoreValues, diff: preview?.diff, accept: acceptedIn(fields) };
    const { number } = await callConsole<RollbackJson>(path, body);
    navigate("releases", stack, String(number));
  };
  return (
    <Dialog
      title={`Roll ${stack} back to release ${to}`}
      {...(preview && { submit: { label: "Roll back", action } })}
      onClose={onClose}
    >
      {error ? (
        <ErrorNotice error={error} />
      ) : (
        <Diff text={preview ? preview.diff || "No setting differs." : "Comparing…"} />
      )}
      {preview?.warnings.map((warning) => (
        <p key={warning} class="notice busy">
          {warning}
        </p>
      ))}
      <RestoreValues checked={restoreValues} onChange={setRestoreValues} />
      <Answers findings={preview?.questions} />
      {migrationNote}
    </Dialog>
  );
}
