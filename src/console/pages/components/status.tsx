import type { Health } from "../state/health.ts";

/** A status label with an icon whose shape and colour show the tone (good, busy, bad or idle). */
export function Status({ tone, text }: Health) {
  return (
    <span class="status">
      <span class={`mark ${tone}`} />
      {text}
    </span>
  );
}
