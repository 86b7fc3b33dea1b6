import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../state/use-action.ts";
import type { Permission } from "../state/use-allowed.ts";
import { Allowed } from "./allowed.tsx";
import { Answers } from "./answers.tsx";
import { ErrorNotice } from "./page.tsx";

interface DialogProps {
  readonly title: string;
  readonly children?: ComponentChildren;
  readonly submit?: Submit;
  readonly onClose: () => void;
}

interface Submit {
  readonly label: string;
  readonly danger?: boolean;
  /** Gets the dialog's fields. The dialog closes if it resolves, and shows the error if it rejects. */
  readonly action: (fields: FormData) => Promise<unknown>;
}

/** A modal dialog, which is open while it is rendered. */
export function Dialog({ title, children, submit, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const { busy, error, findings, run } = useAction(`${title.replace(/\?$/, "")} failed`);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = (): void => dialog.current?.close();
  return (
    <dialog ref={dialog} aria-label={title} onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          const fields = new FormData(event.currentTarget);
          if (submit !== undefined) run(() => submit.action(fields).then(close));
        }}
      >
        <h2>{title}</h2>
        {children}
        {findings.length > 0 ? <Answers findings={findings} /> : <ErrorNotice error={error} />}
        <div class="row end">
          <button type="button" onClick={close}>
            {submit === undefined ? "Close" : "Cancel"}
          </button>
          {submit && (
            <button type="submit" class={submit.danger ? "danger" : "primary"} aria-disabled={busy}>
              {submit.label}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

interface ConfirmProps extends Submit, Pick<DialogProps, "title" | "children"> {
  /** What the action does in the cluster, or null if it changes only the page. */
  readonly needs: Permission | null;
}

/**
 * A button that opens a confirmation dialog, if the user's rights allow its action. The children are the dialog's
 * explanation or form fields.
 */
export function ConfirmButton(props: ConfirmProps) {
  const [open, setOpen] = useState(false);
  const button = (
    <button type="button" onClick={() => setOpen(true)}>
      {props.label}
    </button>
  );
  return (
    <>
      {props.needs ? <Allowed to={props.needs}>{button}</Allowed> : button}
      {open && (
        <Dialog title={props.title} submit={props} onClose={() => setOpen(false)}>
          {props.children}
        </Dialog>
      )}
    </>
  );
}
