import type { StackDraftJson } from "../../../api/wire/console-stack.ts";
import { callConsole } from "../api/client.ts";
import { ErrorNotice } from "../components/page.tsx";
import { useAction } from "../state/use-action.ts";

/** The same size limit as the CLI applies to these files. */
const fileBytesMax = 1024 * 1024;

interface Props {
  readonly draft: StackDraftJson;
  readonly edit: (change: Partial<StackDraftJson>) => void;
}

/** The variables and files that the compose file may read, and the flags of `skep deploy`. */
export function DraftOptions({ draft, edit }: Props) {
  const { error, run } = useAction();
  const attach = async (chosen: readonly File[]): Promise<void> => {
    const files = { ...draft.files };
    for (const file of chosen) files[file.name] = await base64Of(file);
    edit({ files });
  };
  const detach = (name: string): void => {
    const { [name]: _, ...files } = draft.files;
    edit({ files });
  };
  return (
    <>
      <label class="field">
        Variables to add or change, as in a .env file
        <textarea
          rows={2}
          placeholder="TAG=1.2"
          spellcheck={false}
          value={draft.variables}
          onInput={(event) => edit({ variables: event.currentTarget.value })}
        />
      </label>
      <div class="row">
        <FileButton label="Attach files" multiple onFiles={(files) => run(() => attach(files))} />
        {Object.keys(draft.files).map((name) => (
          <button
            key={name}
            type="button"
            class="quiet"
            aria-label={`Detach ${name}`}
            onClick={() => detach(name)}
          >
            {name} ×
          </button>
        ))}
        <span class="muted">for new content of secrets, configs and env_file</span>
      </div>
      <ErrorNotice error={error} />
      <label>
        <input
          type="checkbox"
          checked={draft.prune}
          onChange={() => edit({ prune: !draft.prune })}
        />{" "}
        Also remove services that are not part of the current release (
        <code class="unbroken">--prune</code>)
      </label>
      <label>
        <input
          type="checkbox"
          checked={draft.withRegistryAuth}
          onChange={() => edit({ withRegistryAuth: !draft.withRegistryAuth })}
        />{" "}
        Send my registry credentials to the nodes
      </label>
    </>
  );
}

interface FileButtonProps {
  readonly label: string;
  readonly multiple?: boolean;
  readonly onFiles: (files: readonly File[]) => void;
}

export function FileButton({ label, multiple = false, onFiles }: FileButtonProps) {
  return (
    <label class="button file-button">
      {label}
      <input
        type="file"
        multiple={multiple}
        onChange={({ currentTarget: input }) => {
          onFiles(Array.from(input.files ?? []));
          input.value = ""; // The same file can then be chosen again.
        }}
      />
    </label>
  );
}

/** Reads a file as text. Decoding happens on the server, because a browser silently replaces invalid UTF-8. */
export async function readUploadedText(file: File): Promise<string> {
  return await callConsole("/console/file-text", {
    name: file.name,
    content: await base64Of(file),
  });
}

async function base64Of(file: File): Promise<string> {
  if (file.size > fileBytesMax)
    throw new Error(`${file.name} is larger than 1 MiB; check that it is the right file.`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}
