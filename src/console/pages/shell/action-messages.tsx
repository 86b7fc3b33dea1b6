import { actionMessages } from "../state/messages.ts";
import { useStore } from "../state/store.ts";

const tones = { failure: "bad", warning: "busy", notice: "idle" };

/** What the user's actions have said. It stays in view until it is dismissed. */
export function ActionMessages() {
  const messages = useStore(actionMessages);
  if (messages.length === 0) return null;
  return (
    <section class="action-messages" aria-label="Messages">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: Many messages scroll, also by the keyboard. */}
      <div role="alert" tabIndex={0}>
        {messages.map(({ kind, text }) => (
          <p key={text} class={`notice ${tones[kind]}`}>
            {text}
          </p>
        ))}
      </div>
      <button type="button" onClick={() => actionMessages.set([])}>
        Dismiss
      </button>
    </section>
  );
}
