import { useLayoutEffect, useRef } from "preact/hooks";
import type { StackDraftJson } from "../../../api/wire/console-stack.ts";
import { Card, ErrorNotice } from "../components/page.tsx";
import { href } from "../navigation/location.ts";
import { useAction } from "../state/use-action.ts";
import { CodeArea, selectLine } from "./code-area.tsx";
import { DraftOptions, FileButton, readUploadedText } from "./draft-options.tsx";
import type { Edit } from "./edit.ts";
import { Notes, ReadOnlySources } from "./sources.tsx";
import { useStackServices } from "./stack-list.tsx";

/** The file that the editor shows, and the line to select. */
export interface Place {
  readonly path: string;
  readonly line?: number;
}

interface Props {
  readonly edit: Edit;
  readonly hasNameField: boolean;
  readonly place: Place | undefined;
  readonly onPlace: (place: Place) => void;
  readonly change: (change: Partial<StackDraftJson>) => void;
}

/** The fields of a draft. One of its files is shown at a time. */
export function DraftFiles({ edit, hasNameField, place, onPlace, change }: Props) {
  const { draft, opened, outdated } = edit;
  const { error, run } = useAction();
  const area = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    if (place?.line) selectLine(area.current, place.line);
  }, [place]);
  const isTaken = useStackServices(draft.name).length > 0 && draft.base === "";
  const shown = draft.sources.find(({ path }) => path === place?.path) ?? draft.sources[0];
  const setText = (text: string) =>
    change({ sources: draft.sources.map((file) => (file === shown ? { ...file, text } : file)) });
  const open = ([file]: readonly File[]) =>
    file && run(async () => setText(await readUploadedText(file)));
  return (
    <Card title="Compose file" actions={<FileButton label="Open file" onFiles={open} />}>
      <ErrorNotice error={error} />
      {hasNameField && (
        <label class="field">
          Name of the stack
          <input
            required
            autocapitalize="off"
            value={draft.name}
            onInput={(event) => change({ name: event.currentTarget.value.trim(), base: "" })}
          />
        </label>
      )}
      {isTaken && (
        <p class="notice">
          This name is taken by <a href={href("stacks", draft.name)}>the stack {draft.name}</a>.
        </p>
      )}
      <Notes texts={opened.notes} />
      {draft.sources.length > 1 && (
        <label class="field">
          File
          <select
            value={shown?.path}
            onChange={(event) => onPlace({ path: event.currentTarget.value })}
          >
            {draft.sources.map(({ path }) => (
              <option key={path}>{path}</option>
            ))}
          </select>
        </label>
      )}
      <CodeArea key={shown?.path} area={area} text={shown?.text ?? ""} onText={setText} />
      <ReadOnlySources sources={outdated} prefix="Your earlier text of " />
      <DraftOptions draft={draft} edit={change} />
    </Card>
  );
}
