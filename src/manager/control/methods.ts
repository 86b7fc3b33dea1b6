import type { MethodDefinition } from "@grpc/proto-loader";
import type { Clock } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";
import type { ControlDefinition } from "../../gen/skep/Control.ts";
import type { Store } from "../../store/store.ts";
import type { ProbeCommands } from "../dispatcher/probe-commands.ts";
import type { Admission } from "./admission.ts";

/** The camelCase name of a unary method. Drops the definition's index signature and the streaming method `Watch`. */
type UnaryMethodName<Name> = string extends Name
  ? never
  : Uncapitalize<string & Exclude<Name, "Watch">>;

type UnaryMethod<Definition> =
  Definition extends MethodDefinition<
    infer _RequestInput,
    infer _ResponseInput,
    infer Request,
    infer Response
  >
    ? (request: Request) => Promise<Response>
    : never;

/** The unary methods of the Control service, with decoded requests and complete responses. */
export type ControlMethods = {
  readonly [M in keyof ControlDefinition as UnaryMethodName<M>]: UnaryMethod<ControlDefinition[M]>;
};

export interface ControlDeps {
  readonly store: Store;
  /**
   * Resolves once the store contains everything that was committed before the call. Throws NOT_LEADER or UNAVAILABLE.
   */
  readonly readBarrier: () => Promise<void>;
  /** Sends network probe commands to nodes; undefined until the dispatcher runs. */
  readonly probeCommands?: () => ProbeCommands | undefined;
  readonly admissions?: readonly Admission[] | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

/** For methods that need parts of the leader's in-memory state. */
export interface LeaderControlDeps<State> extends ControlDeps {
  /** Undefined until the leader's loops run. */
  readonly leader?: () => Partial<State> | undefined;
}
