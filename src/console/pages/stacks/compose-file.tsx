import { useAllowed } from "../state/use-allowed.ts";
import "./stacks.css";
import { useState } from "preact/hooks";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card, Empty, ErrorNotice, Page } from "../components/page.tsx";
import { useConsoleCall } from "../state/use-console-call.ts";
import { getDraft, newDraft, saveDraft } from "./drafts.ts";
import { StackEditor } from "./stack-editor.tsx";
import { newStack } from "./stack-list.tsx";

export function NewStackPage() {
  const mayCreate = useAllowed(["stack.create"]);
  return (
    <Page title="New stack">
      {mayCreate && <StackEditor page={newStack} start={newDraft("", "")} />}
      {mayCreate === false && <Empty>Your rights do not allow you to deploy a stack.</Empty>}
    </Page>
  );
}

/** The compose file editor for a running stack. Initially collapsed, unless there is a draft. */
export function ComposeFile({ name }: { readonly name: string }) {
  const [resetCount, setResetCount] = useState(0);
  const [isOpen, setOpen] = useState(getDraft(name) !== undefined);
  const mayEdit = useAllowed(["stack.deploy", name]);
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
        <p class="muted">It has the values of all variables, which may be passwords.</p>
      </Card>
    );
  }
  if (!mayEdit) return <ReadOnlyStack name={name} />;
  return (
    <>
      <div class="row end">
        <ConfirmButton label="Start over" needs={null} title="Discard your edits" action={reset}>
          <p>The editor gets the current settings of the running services.</p>
        </ConfirmButton>
      </div>
      <RunningStack key={resetCount} name={name} />
    </>
  );
}

function RunningStack({ name }: { readonly name: string }) {
  const { value, error } = useConsoleCall<string>("/console/stack/text", { name });
  if (value === undefined) return <ErrorNotice error={error} />;
  const text = `# Generated from the running services.\n${value}`;
  return <StackEditor page={name} start={newDraft(name, text)} />;
}

function ReadOnlyStack({ name }: { readonly name: string }) {
  const { value, error } = useConsoleCall<string>("/console/stack/text", { name });
  return (
    <Card title="Compose file">
      <ErrorNotice error={error} />
      {value && (
        <textarea aria-label="Compose file" class="mono" readOnly rows={16} value={value} />
      )}
    </Card>
  );
}
