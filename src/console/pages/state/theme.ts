import { Store } from "./store.ts";

type Theme = "light" | "dark";

const storedName = "skep-theme";
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

/** The active theme. Canvas-based components must subscribe to it and reread their CSS variables. */
export const theme = new Store(chosenTheme());

/** Applies the theme, now and whenever it changes. */
export function followTheme(): void {
  theme.subscribe((name) => document.documentElement.setAttribute("data-theme", name));
  systemIsDark.addEventListener("change", () => theme.set(chosenTheme()));
}

/** Switches between light and dark. After a switch back to the system's theme, the page follows the system again. */
export function switchTheme(): void {
  const next = theme.value === "dark" ? "light" : "dark";
  if ((next === "dark") === systemIsDark.matches) localStorage.removeItem(storedName);
  else localStorage.setItem(storedName, next);
  theme.set(next);
}

function chosenTheme(): Theme {
  const stored = localStorage.getItem(storedName);
  if (stored === "light" || stored === "dark") return stored;
  return systemIsDark.matches ? "dark" : "light";
}
