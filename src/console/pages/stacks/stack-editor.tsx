import { useState } from "preact/hooks";
import type {
  StackDraftJson,
  StackFilesJson,
  StackPreviewJson,
} from "../../../api/wire/console-stack.ts";
import { callConsole } from "../api/client.ts";
import { openSocket } from "../api/socket.ts";
import { acceptedIn } from "../components/answers.tsx";
import { Card, Empty, ErrorNotice } from "../components/page.tsx";
import { useAction } from "../state/use-action.ts";
import { DraftFiles, type Place } from "./draft-files.tsx";
import { getDraft, saveDraft } from "./drafts.ts";
import { beginEdit, type Edit, hasSource, rebaseEdit } from "./edit.ts";
import { Preview } from "./preview.tsx";
import { newStack, StackServices } from "./stack-list.tsx";

interface Props {
  /** The key under which the draft is saved. */
  readonly page: string;
  readonly start: Edit;
}

/** Edits a stack's compose files. It deploys only a draft whose preview the user has seen. */
export function StackEditor({ page, start }: Props) {
  const [edit, setEdit] = useState(getDraft(page) ?? start);
  const { draft } = edit;
  const [lastPreview, setLastPreview] = useState<StackPreviewJson & { draft: StackDraftJson }>();
  const [progress, setProgress] = useState("");
  const [place, setPlace] = useState<Place>();
  const { busy, error, run } = useAction(`The deploy of ${draft.name}`);
  // The saved draft is the newest, also after this component is gone.
  const update = (next: (old: Edit) => Edit): void => {
    const updated = next(getDraft(page) ?? edit);
    saveDraft(page, updated);
    setEdit(updated);
  };
  const loadFiles = () => callConsole<StackFilesJson>("/console/stack/files", { name: draft.name });
  const preview = async (): Promise<void> => {
    setProgress("");
    setLastPreview(undefined);
    setLastPreview({
      ...(await callConsole<StackPreviewJson>("/console/stack/preview", draft)),
      draft,
    });
  };
  const rebase = async (): Promise<void> => {
    const current = await loadFiles();
    update((old) => rebaseEdit(old, current));
    setLastPreview(undefined);
  };
  // The edit continues from the files that its own deploy has stored, which one that ends in an error may do too.
  const continueAfter = async (hasSucceeded: boolean): Promise<void> => {
    const current = await loadFiles().catch(() => undefined);
    const isOwn = current?.files.every((file) => hasSource(draft.sources, file));
    const hadEdits = draft.sources.some((source) => !hasSource(edit.opened.files, source));
    const isEdited = (getDraft(page) ?? edit).draft !== draft;
    if (hasSucceeded && !isEdited) {
      saveDraft(page, undefined);
      if (current) setEdit(beginEdit(draft.name, current));
    } else if (current && isOwn && (hasSucceeded || hadEdits))
      update((old) => ({ ...old, opened: current, draft: { ...old.draft, base: current.base } }));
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
    await socket.ended.catch(async (cause: unknown) => {
      await continueAfter(false);
      throw cause;
    });
    await continueAfter(true);
    print(`Stack ${draft.name} is deployed.`);
  };
  // Sending registry credentials is worth a deployment even if nothing else changes.
  const mayDeploy =
    lastPreview?.draft === draft &&
    lastPreview.plan !== undefined &&
    (lastPreview.plan.hasChanges || draft.withRegistryAuth);
  // Their checkboxes are required for a deploy, but not for another preview.
  const hasQuestions = Boolean(lastPreview?.questions?.length);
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
      <DraftFiles
        edit={edit}
        hasNameField={page === newStack}
        place={place}
        onPlace={setPlace}
        change={(change) => update((old) => ({ ...old, draft: { ...old.draft, ...change } }))}
      />
      <Card title="Changes" actions={buttons}>
        <ErrorNotice error={error} />
        {lastPreview && (
          <Preview
            preview={lastPreview}
            isStale={lastPreview.draft !== draft}
            hasSeveralFiles={draft.sources.length > 1}
            goTo={(target) => setPlace({ ...target })}
          />
        )}
        {lastPreview?.isOutdated && (
          <p>
            <button type="button" onClick={() => run(rebase)}>
              Load the current state
            </button>
          </p>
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
