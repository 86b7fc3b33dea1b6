import type { ComponentChildren } from "preact";
import type { PreviewJson } from "../../../api/wire/console.ts";
import { callConsole } from "../api/client.ts";
import { useConsoleCall } from "../state/use-console-call.ts";
import { Answers, acceptedIn } from "./answers.tsx";
import { Dialog } from "./dialog.tsx";
import { Diff } from "./diff.tsx";
import { ErrorNotice } from "./page.tsx";

interface Props<Result> {
  readonly title: string;
  readonly label: string;
  readonly danger?: boolean;
  /** A route that uses `previewOrRun`. */
  readonly path: string;
  /** The preview is made again when this changes. */
  readonly body: object;
  /** The explanation, and the controls that change `body`. */
  readonly children?: ComponentChildren;
  readonly onDone?: (result: Result) => void;
  readonly onClose: () => void;
}

/** Shows all that an operation's dry run says, and runs the operation when the user has answered its findings. */
export function PreviewDialog<Result>(props: Props<Result>) {
  const { title, label, danger = false, path, body } = props;
  const { value: preview, error } = useConsoleCall<PreviewJson>(path, body);
  const action = async (fields: FormData) => {
    const accept = acceptedIn(fields);
    const result = await callConsole<Result>(path, { ...body, accept, diff: preview?.diff });
    props.onDone?.(result);
  };
  return (
    <Dialog
      title={title}
      {...(preview && { submit: { label, danger, action } })}
      onClose={props.onClose}
    >
      {props.children}
      <ErrorNotice error={error} />
      {!preview && !error && <p role="status">Checking what would happen…</p>}
      {preview?.diff && <Diff text={preview.diff} />}
      {preview?.messages.map(({ kind, text }) => (
        <p key={text} class={kind === "warning" ? "notice busy" : "note"}>
          {text}
        </p>
      ))}
      <Answers findings={preview?.questions} />
    </Dialog>
  );
}
