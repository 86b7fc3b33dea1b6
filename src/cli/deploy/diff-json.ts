import { hiddenValue, mayBePassword } from "../../api/syntax/diff-values.ts";
import { maskJson, masksOf } from "../../api/syntax/variables/mask.ts";
import type { DryRunServiceJson } from "../../api/wire/dry-run.ts";
import { invalidArgument } from "../../base/errors.ts";
import type { ObjectChange } from "../../project/plan/object-changes.ts";
import type { ValueFlags } from "../output/redact-values.ts";
import type { Session } from "../session.ts";

/** The session of a diff or a dry run. */
export interface DiffSession extends Session {
  /**
   * Set with `--format json`. Prints the single JSON document, which includes all notes and warnings collected so far.
   */
  readonly printJson?: (
    changes: readonly ObjectChange[],
    placement?: readonly DryRunServiceJson[],
  ) => void;
}

export interface DiffFlags extends ValueFlags {
  readonly json?: boolean;
  readonly dryRun?: boolean;
}

/** With `--format json`, wraps the session to collect its output. Throws INVALID_ARGUMENT unless this is a dry run. */
export function diffSession(session: Session, flags: DiffFlags): DiffSession {
  if (!flags.json) return session;
  if (!flags.dryRun) {
    throw invalidArgument(
      "--format json needs --dry-run; `skep stack history --format json` shows what was deployed",
    );
  }
  const Notes: string[] = [];
  const Warnings: string[] = [];
  return {
    ...session,
    terminal: false,
    print: (text) => void Notes.push(text),
    warn(text) {
      Warnings.push(text);
      session.warn(text);
    },
    printJson(changes, Placement) {
      const { data, message } = session.masks ?? masksOf([]);
      const Changes = changes.map(({ kind, name, action, fields }) => ({
        Kind: kind,
        Name: data(name),
        Action: action,
        Fields: fields.map(({ field, before, after }) => ({
          Field: message(field),
          Before: maskJson(shownValue(field, before, flags), data),
          After: maskJson(shownValue(field, after, flags), data),
        })),
      }));
      const messages = maskJson({ Placement, Notes, Warnings }, message);
      (session.printMasked ?? session.print)(JSON.stringify({ Changes, ...messages }));
    },
  };
}

function shownValue(field: string, text: string | undefined, { showValues }: ValueFlags): unknown {
  if (text === undefined) return null;
  if (!showValues && mayBePassword(field)) return hiddenValue;
  try {
    return JSON.parse(text);
  } catch {
    return text; // A value with a unit, such as 10s.
  }
}
