/** Moves the focus from a cell of the grid to its neighbour. */
export function moveByArrowKey(event: KeyboardEvent): void {
  const { key, currentTarget } = event;
  if (!key.startsWith("Arrow") || event.altKey || !(currentTarget instanceof HTMLElement)) return;
  event.preventDefault();
  const cells = [...document.querySelectorAll<HTMLElement>("a.cell")];
  const step = key === "ArrowRight" || key === "ArrowDown" ? 1 : -1;
  if (key === "ArrowLeft" || key === "ArrowRight") {
    cells[cells.indexOf(currentTarget) + step]?.focus();
    return;
  }
  // Up or down: choose the nearest cell of another row. Sideways distance counts double, to stay in the column.
  const from = currentTarget.getBoundingClientRect();
  const ahead = cells.flatMap((cell) => {
    const { x, y } = cell.getBoundingClientRect();
    const forward = (y - from.y) * step;
    return forward > 1 ? [{ cell, distance: forward + 2 * Math.abs(x - from.x) }] : [];
  });
  ahead.sort((a, b) => a.distance - b.distance)[0]?.cell.focus();
}
