import { useAllowed } from "../state/use-allowed.ts";
import "./stacks.css";
import { useState } from "preact/hooks";
import type { StackFilesJson } from "../../../api/wire/console-stack.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card, Empty, ErrorNotice, Page } from "../components/page.tsx";
import { useConsoleCall } from "../state/use-console-call.ts";
import { getDraft, saveDraft } from "./drafts.ts";
import { beginEdit } from "./edit.ts";
import { Notes, ReadOnlySources } from "./sources.tsx";
import { StackEditor } from "./stack-editor.tsx";
import { newStack } from "./stack-list.tsx";

const noFiles = { files: [{ path: "compose.yaml", text: "" }], base: "", release: 0, notes: [] };

export function NewStackPage() {
  const mayCreate = useAllowed(["stack.create"]);
  return (
    <Page title="New stack">
      {mayCreate && <StackEditor page={newStack} start={beginEdit("", noFiles)} />}
      {mayCreate === false && <Empty>Your rights do not allow you to deploy a stack.</Empty>}
    </Page>
  );
}

/** The editor of a stack's compose files. Initially collapsed, unless there is a draft. */
export function ComposeFile({ name }: { readonly name: string }) {
  const [resetCount, setResetCount] = useState(0);
  const [isOpen, setOpen] = useState(getDraft(name) !== undefined);
  const mayEdit = useAllowed(["stack.deploy", name]) ?? false;
  const reset = async () => {
    saveDraft(name, undefined);
    setResetCount(resetCount + 1);
  };
  if (!isOpen) {
    const button = (
      <button type="button" onClick={() => setOpen(true)}>
        {mayEdit ? "Show and edit" : "Show"}
      </button>
    );
    return (
      <Card title="Compose file" actions={button}>
        <p class="muted">It may contain passwords.</p>
      </Card>
    );
  }
  return (
    <>
      {mayEdit && (
        <div class="row end">
          <ConfirmButton label="Start over" needs={null} title="Discard your edits" action={reset}>
            <p>The editor gets the current files of the stack.</p>
          </ConfirmButton>
        </div>
      )}
      <OpenedFiles key={resetCount} name={name} mayEdit={mayEdit} />
    </>
  );
}

function OpenedFiles({ name, mayEdit }: { readonly name: string; readonly mayEdit: boolean }) {
  const { value, error } = useConsoleCall<StackFilesJson>("/console/stack/files", { name });
  const start = getDraft(name) ?? (value && beginEdit(name, value));
  if (mayEdit && start) return <StackEditor page={name} start={start} />;
  return (
    <Card title="Compose file">
      <ErrorNotice error={error} />
      <Notes texts={value?.notes ?? []} />
      <ReadOnlySources sources={value?.files ?? []} />
    </Card>
  );
}
