import "./diff.css";

const tones: Readonly<Record<string, string>> = {
  "+": "good",
  "~": "busy",
  "-": "bad",
  "!": "bad",
};

/** Output of `stack diff` or `--dry-run`, with each line in the colour of its sign. */
export function Diff({ text }: { readonly text: string }) {
  return (
    <pre class="diff">
      {text.split("\n").map((line) => (
        <span class={tones[line.trimStart().charAt(0)]}>{`${line}\n`}</span>
      ))}
    </pre>
  );
}
