import type { GuardFindingJson } from "../../../api/wire/guard.ts";

const fieldName = "accept";

/** The change guard's findings that need an answer, each with a checkbox in the surrounding form. */
export function Answers({
  findings = [],
}: {
  readonly findings?: readonly GuardFindingJson[] | undefined;
}) {
  if (findings.length === 0) return null;
  return (
    <div class="notice bad" role="alert">
      <h3>This needs your answer</h3>
      {findings.map(({ Name, Text, Advice }) => (
        <p key={`${Name} ${Text}`}>
          <label>
            <input type="checkbox" name={fieldName} value={Name} required /> Accept{" "}
            <code>{Name}</code>: {Text}
          </label>
          {Advice && ` (${Advice})`}
        </p>
      ))}
    </div>
  );
}

/** The names of the findings that the user has accepted, separated by commas. */
export function acceptedIn(fields: FormData): string {
  return fields.getAll(fieldName).join(",");
}
