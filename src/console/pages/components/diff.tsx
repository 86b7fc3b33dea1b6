import "./diff.css";
import { withoutValues } from "../../../api/syntax/diff-values.ts";
import { useConsoleCall } from "../state/use-console-call.ts";
import { ErrorNotice } from "./page.tsx";
import { useShowValues } from "./show-values.tsx";

const tones: Readonly<Record<string, string>> = {
  "+": "good",
  "~": "busy",
  "-": "bad",
  "!": "bad",
};

/** Shows the output of `stack diff` or `--dry-run`, colouring each line by its leading symbol. */
export function Diff({ text }: { readonly text: string }) {
  const { isShown, button } = useShowValues();
  const redacted = withoutValues(text);
  return (
    <>
      <pre class="diff">
        {(isShown ? text : redacted).split("\n").map((line) => (
          <span class={tones[line.trimStart().charAt(0)]}>{`${line}\n`}</span>
        ))}
      </pre>
      {redacted !== text && <p>{button}</p>}
    </>
  );
}

/** Fetches a diff from the `skep dashboard` server on mount, and shows it. */
export function LoadedDiff({ path, query }: { readonly path: string; readonly query: object }) {
  const { value = "Comparing…", error } = useConsoleCall<string>(path, query);
  return error ? <ErrorNotice error={error} /> : <Diff text={value || "No setting differs."} />;
}
