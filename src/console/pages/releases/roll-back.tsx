import { useState } from "preact/hooks";
import type { RollbackJson } from "../../../api/wire/console-stack.ts";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import { callConsole } from "../api/client.ts";
import { Allowed } from "../components/allowed.tsx";
import { ConfirmButton } from "../components/dialog.tsx";
import { PreviewDialog } from "../components/preview-dialog.tsx";
import { RestoreValues } from "../components/restore-values.tsx";
import { navigate } from "../navigation/location.ts";
import { lastSuccessfulRelease } from "./release-state.ts";

interface Props {
  readonly release: ReleaseJson;
  /** Must include all releases of the stack. */
  readonly releases: readonly ReleaseJson[];
  readonly onChange: () => void;
}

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
        <p class="notice busy">Going back does not undo a migration: the data stays as it is.</p>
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

/** The flags of `skep rollback`, besides `--restore-values`. */
const choiceLabels = {
  keepChanges: "Keep what was changed by hand since the last deploy.",
  allowDowngrade: "Also return services with data to their earlier images, which may not read it.",
  prune: "Also remove the stack's services that no release has created.",
};

function RollbackDialog({ stack, to, onClose }: DialogProps) {
  const [chosen, setChosen] = useState<Readonly<Record<string, boolean>>>({});
  const choose = (name: string, isOn: boolean) => setChosen({ ...chosen, [name]: isOn });
  return (
    <PreviewDialog<RollbackJson>
      title={`Roll ${stack} back to release ${to}`}
      label="Roll back"
      path="/console/release/rollback"
      body={{ stack, to, ...chosen }}
      onDone={({ number }) => navigate("releases", stack, String(number))}
      onClose={onClose}
    >
      <RestoreValues
        checked={chosen["restoreValues"] ?? false}
        onChange={(isOn) => choose("restoreValues", isOn)}
      />
      {Object.entries(choiceLabels).map(([name, label]) => (
        <p key={name}>
          <label>
            <input
              type="checkbox"
              checked={chosen[name] ?? false}
              onChange={(event) => choose(name, event.currentTarget.checked)}
            />{" "}
            {label}
          </label>
        </p>
      ))}
    </PreviewDialog>
  );
}
