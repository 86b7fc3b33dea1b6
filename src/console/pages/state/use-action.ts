import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { GuardFindingJson } from "../../../api/wire/guard.ts";
import { errorMessage } from "../../../base/errors.ts";
import { ApiError } from "../../../client/routes/api-error.ts";
import { showMessages } from "./messages.ts";

export interface Action {
  readonly busy: boolean;
  /** The message of the last run, if it failed. */
  readonly error: string | undefined;
  /** The findings for which the change guard has refused the last run. */
  readonly findings: readonly GuardFindingJson[];
  /** Does nothing while an earlier run is busy. */
  run(work: () => Promise<unknown>): void;
}

/**
 * Tracks an action of the user. If it fails after its component is gone, the failure is shown above the page, after
 * `title`.
 */
export function useAction(title = "An action failed"): Action {
  const isMounted = useRef(true);
  useLayoutEffect(
    () => () => {
      isMounted.current = false;
    },
    [],
  );
  const [{ busy, cause }, setState] = useState<{ busy: boolean; cause?: unknown }>({ busy: false });
  const run: Action["run"] = (work) => {
    if (busy) return;
    setState({ busy: true });
    work().then(
      () => setState({ busy: false }),
      (error: unknown) => {
        if (isMounted.current) setState({ busy: false, cause: error });
        else showMessages([{ kind: "failure", text: `${title}: ${errorMessage(error)}` }]);
      },
    );
  };
  const error = cause === undefined ? undefined : errorMessage(cause);
  return { busy, error, findings: cause instanceof ApiError ? cause.findings : [], run };
}
