import type { RefObject } from "preact";
import { useRef } from "preact/hooks";

const example = `services:
  web:
    image: nginx:alpine
    ports: ["8080:80"]
    deploy:
      replicas: 2`;

interface Props {
  readonly area: RefObject<HTMLTextAreaElement | null>;
  readonly text: string;
  readonly onText: (text: string) => void;
}

/** A text area with line numbers. Enter keeps the indentation, and Ctrl+Enter submits the form. */
export function CodeArea({ area, text, onText }: Props) {
  const numbers = useRef<HTMLDivElement>(null);
  return (
    <div class="code-area mono">
      <div ref={numbers} aria-hidden="true">
        {text
          .split("\n")
          .map((_, index) => index + 1)
          .join("\n")}
      </div>
      <textarea
        ref={area}
        aria-label="YAML"
        placeholder={example}
        required
        wrap="off"
        spellcheck={false}
        autocapitalize="off"
        value={text}
        onInput={(event) => onText(event.currentTarget.value)}
        onScroll={(event) => numbers.current?.scrollTo(0, event.currentTarget.scrollTop)}
        onKeyDown={(event) => {
          if (event.key !== "Enter" || event.isComposing) return;
          event.preventDefault();
          const { form, value, selectionStart } = event.currentTarget;
          const lineBeforeCursor = value.slice(0, selectionStart).split("\n").at(-1);
          const indent = lineBeforeCursor?.match(/^ */)?.[0] ?? "";
          if (event.ctrlKey || event.metaKey) form?.requestSubmit();
          // execCommand is deprecated, but it is the only API that preserves the browser's undo history.
          else document.execCommand("insertText", false, `\n${indent}`);
        }}
      />
    </div>
  );
}

/** Selects a line, counted from 1, and scrolls to it. */
export function selectLine(area: HTMLTextAreaElement | null, line: number): void {
  if (area === null) return;
  const upToLine = area.value.split("\n", line).join("\n");
  area.focus();
  area.setSelectionRange(upToLine.lastIndexOf("\n") + 1, upToLine.length);
  const lineHeight = Number.parseFloat(getComputedStyle(area).lineHeight);
  area.scrollTo(0, line * lineHeight - area.clientHeight / 2); // Centre the line.
}
