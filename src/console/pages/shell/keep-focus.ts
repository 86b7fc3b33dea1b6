/**
 * When the focused element is removed, moves the focus to its closest remaining ancestor. An action often removes the
 * button that began it, and the browser would then send a keyboard user back to the top of the page.
 */
export function keepFocus(): void {
  let focused: HTMLElement[] = [];
  addEventListener("focusin", (event) => {
    focused = event.composedPath().filter((target) => target instanceof HTMLElement);
  });
  new MutationObserver(() => {
    if (focused[0]?.isConnected !== false || document.activeElement !== document.body) return;
    const ancestor = focused.find(({ isConnected }) => isConnected);
    if (ancestor === undefined) return;
    if (ancestor.tabIndex < 0) ancestor.tabIndex = -1;
    ancestor.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
