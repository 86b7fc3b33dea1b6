import "./diff.css";
import { withoutValues } from "../../api/syntax/diff-values.ts";
import { useShowValues } from "./show-values.tsx";

const tones: Readonly<Record<string, string>> = {
  "+": "good",
  "~": "busy",
  "-": "bad",
  "!": "bad",
};

/** Output of `stack diff` or `--dry-run`, with each line in the colour of its sign. */
export function Diff({ text }: { readonly text: string }) {
  const { isShown, button } = useShowValues();
  const hidden = withoutValues(text);
  return (
    <>
      <pre class="diff">
        {(isShown ? text : hidden).split("\n").map((line) => (
          <span class={tones[line.trimStart().charAt(0)]}>{`${line}\n`}</span>
        ))}
      </pre>
      {hidden !== text && <p>{button}</p>}
    </>
  );
}
