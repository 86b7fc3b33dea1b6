import "./stacks.css";
import { useState } from "preact/hooks";
import { callConsole } from "../api/client.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card, Page, Problem } from "../components/page.tsx";
import { href, navigate } from "../shell/location.ts";
import { useConsoleCall } from "../state/use-console-call.ts";
import { keepDraft, keptDraft, newDraft } from "./drafts.ts";
import { StackEditor } from "./stack-editor.tsx";
import { newStack, StackServices, useStackServices } from "./stack-list.tsx";

/** The editor for a running stack, or for a new one. */
export function StackPage({ name }: { readonly name: string }) {
  const [round, setRound] = useState(0);
  const [isOpen, setOpen] = useState(keptDraft(name) !== undefined);
  const exists = useStackServices(name).length > 0;
  if (name === newStack) {
    return (
      <Page title="New stack">
        <StackEditor page={name} start={newDraft("", "")} />
      </Page>
    );
  }
  const reset = async () => {
    keepDraft(name, undefined);
    setRound(round + 1);
  };
  const remove = async () => {
    await callConsole("/console/stack/remove", { name });
    keepDraft(name, undefined);
    navigate("stacks");
  };
  const actions = (
    <>
      <a class="button" href={href("releases", name)}>
        Releases
      </a>
      <ConfirmButton label="Start over" title="Discard your edits" action={reset}>
        <p>The editor gets the current settings of the running services.</p>
      </ConfirmButton>
      <ConfirmButton label="Remove" title={`Remove ${name}`} action={remove} danger>
        <p>
          This removes the services, networks, secrets and configs of the stack. Its volumes stay.
        </p>
      </ConfirmButton>
    </>
  );
  return (
    <Page
      title={name}
      subtitle={exists ? <StackServices name={name} /> : "This stack has no services."}
      actions={actions}
    >
      {isOpen ? (
        <RunningStack key={round} name={name} />
      ) : (
        <Card
          title="Compose file"
          actions={
            <button type="button" onClick={() => setOpen(true)}>
              Show and edit
            </button>
          }
        >
          <p class="muted">It has the values of all variables, which may be passwords.</p>
        </Card>
      )}
    </Page>
  );
}

function RunningStack({ name }: { readonly name: string }) {
  const { value, error } = useConsoleCall<string>("/console/stack/text", { name });
  if (value === undefined) return <Problem error={error} />;
  const text = `# Generated from the running services.\n${value}`;
  return <StackEditor page={name} start={newDraft(name, text)} />;
}
