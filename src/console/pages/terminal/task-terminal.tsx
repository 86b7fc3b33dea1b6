import "@xterm/xterm/css/xterm.css";
import "./terminal.css";
import { useEffect, useRef, useState } from "preact/hooks";
import { errorMessage } from "../../../base/errors.ts";
import { Card, ErrorNotice } from "../components/page.tsx";

interface Props {
  readonly task: string;
  readonly title: string;
  readonly closeHref: string;
}

/** A shell in the container of a task, on whichever node that runs. */
export function TaskTerminal({ task, title, closeHref }: Props) {
  const screen = useRef<HTMLDivElement>(null);
  const close = useRef<HTMLAnchorElement>(null);
  const [session, setSession] = useState({ command: "", screenReaderMode: false });
  const [end, setEnd] = useState<{ error?: string }>();
  useEffect(() => {
    const parent = screen.current;
    if (parent === null) return undefined;
    const closed = new AbortController();
    const options = { ...session, task, leave: () => close.current?.focus() };
    setEnd(undefined);
    parent.scrollIntoView({ block: "center" });
    void import("./open-terminal.ts")
      .then(({ openTerminal }) => openTerminal(parent, options, closed.signal))
      .then(
        () => ({}),
        (cause: unknown) => ({ error: errorMessage(cause) }),
      )
      .then((result) => {
        if (!closed.signal.aborted) setEnd(result);
      });
    return () => closed.abort();
  }, [task, session]);
  // The controls come after the terminal in the DOM, so that tabbing onward from them does not reenter it.
  return (
    <Card
      title={title}
      actions={
        <span class="muted">
          <kbd>Shift+Tab</kbd> leaves the terminal
        </span>
      }
    >
      <ErrorNotice error={end?.error} />
      <div class="terminal-screen" ref={screen} />
      <form
        class="row"
        onSubmit={(event) => {
          event.preventDefault();
          const fields = new FormData(event.currentTarget);
          setSession({
            command: String(fields.get("command")),
            screenReaderMode: fields.has("reader"),
          });
        }}
      >
        <a class="button" ref={close} href={closeHref}>
          Close terminal
        </a>
        <input name="command" aria-label="Command" placeholder="bash or sh" autocapitalize="off" />
        <label>
          <input type="checkbox" name="reader" /> For a screen reader
        </label>
        <button type="submit">New session</button>
        <span role="status">{end && "The session has ended."}</span>
      </form>
    </Card>
  );
}
