import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import { openSocket } from "../api/socket.ts";

export interface TerminalOptions {
  readonly task: string;
  /** "" for a shell. */
  readonly command: string;
  readonly screenReaderMode: boolean;
  /** Moves the focus out of the terminal. Bound to Shift+Tab, since the terminal captures Tab and Escape. */
  readonly leave: () => void;
}

/** Draws a terminal in `parent` until `signal` is aborted. Resolves when its command has ended. */
export async function openTerminal(
  parent: HTMLElement,
  options: TerminalOptions,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const { task, command, screenReaderMode } = options;
  const { fontFamily, color, backgroundColor } = getComputedStyle(parent);
  const theme = { foreground: color, background: backgroundColor };
  const terminal = new Terminal({
    fontFamily,
    fontSize: 13,
    scrollback: 5000,
    minimumContrastRatio: 4.5,
    screenReaderMode,
    theme,
  });
  const fitter = new FitAddon();
  terminal.loadAddon(fitter);
  terminal.open(parent);
  fitter.fit();
  const sendSize = () => socket.send(`size ${terminal.rows} ${terminal.cols}`);
  // Acknowledge the drawn output, for the server's flow control.
  const draw = (bytes: Uint8Array) =>
    terminal.write(bytes, () => socket.send(`drawn ${bytes.length}`));
  const query = { task, command, rows: terminal.rows, columns: terminal.cols };
  const socket = openSocket("/console/terminal", query, draw, signal);
  terminal.onData((text) => socket.send(new TextEncoder().encode(text)));
  terminal.onResize(sendSize);
  terminal.attachCustomKeyEventHandler((event) => {
    if (event.key !== "Tab" || !event.shiftKey || event.type !== "keydown") return true;
    event.preventDefault();
    options.leave();
    return false;
  });
  const observer = new ResizeObserver(() => fitter.fit());
  observer.observe(parent);
  signal.addEventListener("abort", () => {
    observer.disconnect();
    terminal.dispose();
  });
  terminal.focus();
  await socket.ended;
}
