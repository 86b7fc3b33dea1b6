import { HttpError } from "../http/http-error.ts";

/** A request that the user may not make. The message goes into the audit log, so it must contain no secrets. */
export class Refusal extends HttpError {
  constructor(reason: string) {
    super(403, `access denied: ${reason}`);
  }
}

/** A right that an action needs. */
export interface Need {
  readonly right: string;
  /** Completes "which is needed to …". */
  readonly action: string;
}

/** The refusal that names a missing right. */
export function lacks(user: string, { right, action }: Need): Refusal {
  return new Refusal(`${user} lacks the right "${right}", which is needed to ${action}`);
}
