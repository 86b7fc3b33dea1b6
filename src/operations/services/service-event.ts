import type { RevisionJson } from "../../api/wire/revision.ts";
import type { OperationSession } from "../session.ts";
import type { WaitEnd } from "../wait/wait.ts";

/** What the changes of services report. */
export type ServiceEvent =
  | WaitEnd
  /** The leader has accepted the change. The wait for its result follows. */
  | { readonly kind: "service-written"; readonly name: string }
  | { readonly kind: "service-scaled"; readonly name: string; readonly replicas: number }
  | { readonly kind: "service-restarting"; readonly name: string }
  /** `diff` has one changed field on each line, with stored values masked. */
  | {
      readonly kind: "revision-restored";
      readonly name: string;
      readonly target: RevisionJson;
      readonly diff: string;
    };

export type ServiceSession = OperationSession<ServiceEvent>;
