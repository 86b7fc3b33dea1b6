import { useRef, useState } from "preact/hooks";
import type { StackDraftJson, StackPreviewJson } from "../../../api/wire/console-stack.ts";
import { callConsole } from "../api/client.ts";
import { openSocket } from "../api/socket.ts";
import { acceptedIn } from "../components/answers.tsx";
import { Card, Empty, ErrorNotice } from "../components/page.tsx";
import { useAction } from "../state/use-action.ts";
import { CodeArea, selectLine } from "./code-area.tsx";
import { DraftOptions, FileButton, readUploadedText } from "./draft-options.tsx";
import { getDraft, saveDraft } from "./drafts.ts";
import { Preview } from "./preview.tsx";
import { StackServices } from "./stack-list.tsx";

interface Props {
  /** The key under which the draft is saved. */
  readonly page: string;
  /** The initial draft. If its name is empty, the editor shows a name field. */
  readonly start: StackDraftJson;
}

/** Edits a compose file. It deploys only a draft whose preview the user has seen. */
export function StackEditor({ page, start }: Props) {
  const [draft, setDraft] = useState(getDraft(page) ?? start);
  const [lastPreview, setLastPreview] = useState<StackPreviewJson & { draft: StackDraftJson }>();
  const [progress, setProgress] = useState("");
  const { busy, error, run } = useAction();
  const area = useRef<HTMLTextAreaElement>(null);
  const edit = (change: Partial<StackDraftJson>): void =>
    setDraft((old) => {
      const next = { ...old, ...change };
      saveDraft(page, next);
      return next;
    });
  const preview = async (): Promise<void> => {
    setProgress("");
    setLastPreview(undefined);
    setLastPreview({
      ...(await callConsole<StackPreviewJson>("/console/stack/preview", draft)),
      draft,
    });
  };
  const deploy = async (accept: string): Promise<void> => {
    setLastPreview(undefined);
    const print = (text: string) => setProgress((old) => old + text);
    // The socket outlives this component, so that navigating away does not interrupt the deployment.
    const socket = openSocket(
      "/console/stack/deploy",
      {},
      (bytes) => print(new TextDecoder().decode(bytes)),
      new AbortController().signal,
    );
    socket.send(JSON.stringify({ ...draft, diff: lastPreview?.plan?.diff, accept }));
    await socket.ended;
    // Discard the saved draft, unless it was edited during the deployment.
    if (getDraft(page) === draft) saveDraft(page, undefined);
    print(`Stack ${draft.name} is deployed.`);
  };
  // Sending registry credentials is worth a deployment even if nothing else changes.
  const mayDeploy =
    lastPreview?.draft === draft &&
    lastPreview.errors.length === 0 &&
    (lastPreview.plan?.hasChanges || draft.withRegistryAuth);
  // Their checkboxes are required for a deploy, but not for another preview.
  const hasQuestions = Boolean(lastPreview?.questions?.length);
  const open = ([file]: readonly File[]) =>
    file && run(async () => edit({ text: await readUploadedText(file) }));
  const buttons = (
    <>
      <button type="submit" formNoValidate={hasQuestions} aria-disabled={busy}>
        Preview
      </button>
      <button
        type="button"
        class="primary"
        aria-disabled={!mayDeploy}
        onClick={({ currentTarget: { form } }) => {
          if (mayDeploy && form?.reportValidity())
            run(() => deploy(acceptedIn(new FormData(form))));
        }}
      >
        Deploy
      </button>
    </>
  );
  return (
    <form
      class="stack-editor"
      onSubmit={(event) => {
        event.preventDefault();
        run(preview);
      }}
    >
      <Card title="Compose file" actions={<FileButton label="Open file" onFiles={open} />}>
        {start.name === "" && (
          <label class="field">
            Name of the stack
            <input
              required
              autocapitalize="off"
              value={draft.name}
              onInput={(event) => edit({ name: event.currentTarget.value.trim() })}
            />
          </label>
        )}
        <CodeArea area={area} text={draft.text} onText={(text) => edit({ text })} />
        <DraftOptions draft={draft} edit={edit} />
      </Card>
      <Card title="Changes" actions={buttons}>
        <ErrorNotice error={error} />
        {lastPreview && (
          <Preview
            preview={lastPreview}
            isStale={lastPreview.draft !== draft}
            goTo={(line) => selectLine(area.current, line)}
          />
        )}
        {progress && <pre role="status">{progress}</pre>}
        {progress && <StackServices name={draft.name} />}
        {!(lastPreview || progress || error) && (
          <Empty>
            {busy
              ? "Asking the cluster…"
              : "Preview (Ctrl+Enter) shows what would change, and where the tasks would run."}
          </Empty>
        )}
      </Card>
    </form>
  );
}
