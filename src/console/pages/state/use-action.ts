import { useState } from "preact/hooks";
import type { GuardFindingJson } from "../../../api/wire/guard.ts";
import { errorMessage } from "../../../base/errors.ts";
import { ApiError } from "../../../client/routes/api-error.ts";

export interface Action {
  readonly busy: boolean;
  /** The message of the last run, if it failed. */
  readonly error: string | undefined;
  /** The findings for which the change guard has refused the last run. */
  readonly findings: readonly GuardFindingJson[];
  /** Does nothing while an earlier run is busy. */
  run(work: () => Promise<unknown>): void;
}

/** Tracks the busy and error state of a user-triggered asynchronous action. */
export function useAction(): Action {
  const [{ busy, cause }, setState] = useState<{ busy: boolean; cause?: unknown }>({ busy: false });
  const run: Action["run"] = (work) => {
    if (busy) return;
    setState({ busy: true });
    work().then(
      () => setState({ busy: false }),
      (error: unknown) => setState({ busy: false, cause: error }),
    );
  };
  const error = cause === undefined ? undefined : errorMessage(cause);
  return { busy, error, findings: cause instanceof ApiError ? cause.findings : [], run };
}
