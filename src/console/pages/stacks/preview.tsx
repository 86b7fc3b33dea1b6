import type { StackPreviewJson, StackProblemJson } from "../../../api/wire/console-stack.ts";
import { Answers } from "../components/answers.tsx";
import { Diff } from "../components/diff.tsx";

interface Props {
  readonly preview: StackPreviewJson;
  /** Whether the draft was edited after this preview. */
  readonly isStale: boolean;
  readonly goTo: (line: number) => void;
}

/** The problems of a draft, and what its deployment would do. */
export function Preview({ preview: { errors, warnings, questions, plan }, isStale, goTo }: Props) {
  const item = ({ line, message }: StackProblemJson) => (
    <p key={`${line} ${message}`}>
      {line && (
        <button type="button" class="line-link" onClick={() => goTo(line)}>
          Line {line}
        </button>
      )}{" "}
      {message}
    </p>
  );
  return (
    <>
      {isStale && (
        <p class="notice">You have made edits since this preview. Preview again to deploy them.</p>
      )}
      {errors.length > 0 && (
        <div class="notice bad" role="alert">
          <h3>Errors</h3>
          {errors.map(item)}
        </div>
      )}
      {!isStale && <Answers findings={questions} />}
      {warnings.length > 0 && (
        <div class="notice busy">
          <h3>Warnings</h3>
          {warnings.map(item)}
        </div>
      )}
      {plan && (
        <>
          <h3>Diff</h3>
          <Diff text={plan.diff || "no changes"} />
          <h3>Dry run</h3>
          <Diff text={plan.placement} />
        </>
      )}
    </>
  );
}
