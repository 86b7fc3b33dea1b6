import type { StackPreviewJson, StackProblemJson } from "../../../api/wire/console-stack.ts";
import { Answers } from "../components/answers.tsx";
import { Diff } from "../components/diff.tsx";
import { Notes } from "./sources.tsx";

interface Props {
  readonly preview: StackPreviewJson;
  /** Whether the draft was edited after this preview. */
  readonly isStale: boolean;
  readonly hasSeveralFiles: boolean;
  readonly goTo: (place: NonNullable<StackProblemJson["place"]>) => void;
}

/** The problems of a draft, and what its deploy would do. */
export function Preview({ preview, isStale, hasSeveralFiles, goTo }: Props) {
  const { errors, warnings, notes, questions, plan } = preview;
  const item = ({ place, message }: StackProblemJson) => (
    <p key={`${place?.path} ${place?.line} ${message}`}>
      {place && (
        <button type="button" class="line-link" onClick={() => goTo(place)}>
          Line {place.line}
          {hasSeveralFiles && ` of ${place.path}`}
        </button>
      )}{" "}
      {message}
    </p>
  );
  const withoutDiff = plan?.hasChanges ? "no service changes; the edit is stored" : "no changes";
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
      <Notes texts={notes} />
      {plan && (
        <>
          <h3>Diff</h3>
          <Diff text={plan.diff || withoutDiff} />
          {plan.order.length > 0 && <h3>Order</h3>}
          <Notes texts={plan.order} />
          {plan.placement && <h3>Dry run</h3>}
          {plan.placement && <Diff text={plan.placement} />}
        </>
      )}
    </>
  );
}
