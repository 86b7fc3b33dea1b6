import type { StackSourceJson } from "../../../api/wire/console-stack.ts";

export function Notes({ texts }: { readonly texts: readonly string[] }) {
  return (
    <>
      {texts.map((text) => (
        <p key={text} class="muted">
          {text}
        </p>
      ))}
    </>
  );
}

interface Props {
  readonly sources: readonly StackSourceJson[];
  /** Precedes each path in its label. */
  readonly prefix?: string;
}

export function ReadOnlySources({ sources, prefix = "" }: Props) {
  return (
    <>
      {sources.map(({ path, text }) => (
        <label key={`${path} ${text}`} class="field">
          {prefix + path}
          <textarea class="mono" readOnly rows={16} wrap="off" value={text} />
        </label>
      ))}
    </>
  );
}
