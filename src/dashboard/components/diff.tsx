import "./diff.css";
import { withoutValues } from "../../api/syntax/diff-values.ts";
import { useConsoleCall } from "../state/use-console-call.ts";
import { Problem } from "./page.tsx";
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

/** The diff with which a route of the console's server answers when the component appears. */
export function LoadedDiff({ path, query }: { readonly path: string; readonly query: object }) {
  const { value = "Comparing…", error } = useConsoleCall<string>(path, query);
  return error ? <Problem error={error} /> : <Diff text={value || "No setting differs."} />;
}
