import type { Health } from "../state/health.ts";

/** A word with the shape and colour of its tone. */
export function Status({ tone, text }: Health) {
  return (
    <span class="status">
      <span class={`mark ${tone}`} />
      {text}
    </span>
  );
}
