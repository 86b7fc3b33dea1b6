import { useLayoutEffect, useState } from "preact/hooks";
import { Dialog } from "../components/dialog.tsx";
import { PropertyList } from "../components/page.tsx";
import { navigate } from "../navigation/location.ts";
import { sections } from "./sections.ts";

/** Handles the keyboard shortcuts, and renders the button that lists them. */
export function Shortcuts() {
  const [open, setOpen] = useState(false);
  useLayoutEffect(() => {
    let previous = "";
    const onKey = (event: KeyboardEvent): void => {
      const { key, target } = event;
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      if (target instanceof Element && target.closest("input, textarea, select, dialog")) return;
      const section = previous === "g" ? sections.find((entry) => entry.key === key) : undefined;
      previous = key;
      if (section !== undefined) navigate(section.path);
      else if (key === "/") document.querySelector<HTMLElement>("[type=search]")?.focus();
      else if (key === "?") setOpen(true);
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  const shortcuts = {
    ...Object.fromEntries(sections.map(({ title, key }) => [title, <kbd key={key}>g {key}</kbd>])),
    Filter: <kbd>/</kbd>,
    "Move among tasks": <kbd>← ↑ ↓ →</kbd>,
    "This list": <kbd>?</kbd>,
  };
  return (
    <>
      <button type="button" class="quiet wide-only" onClick={() => setOpen(true)}>
        Shortcuts
      </button>
      {open && (
        <Dialog title="Keyboard shortcuts" onClose={() => setOpen(false)}>
          <PropertyList properties={shortcuts} />
        </Dialog>
      )}
    </>
  );
}
