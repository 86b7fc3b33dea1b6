import type { Model, Operation } from "./linearizability.ts";

/**
 * The operations of a register, where null means that it does not exist. `cas` changes the value only if it is `from`.
 */
export type RegisterInput =
  | { readonly kind: "read" }
  | { readonly kind: "write"; readonly value: string | null }
  | { readonly kind: "cas"; readonly from: string | null; readonly to: string | null };

/** The result: a value for `read`, nothing for `write`, and for `cas` whether it changed the value. */
export type RegisterOutput =
  | { readonly kind: "value"; readonly value: string | null }
  | { readonly kind: "done" }
  | { readonly kind: "swapped"; readonly swapped: boolean };

export type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

/** A register with compare-and-set, which does not exist at first. */
export const registerModel: Model<string | null, RegisterInput, RegisterOutput> = {
  initial: () => null,
  step: (state, input, output) => {
    switch (input.kind) {
      case "read":
        return output?.kind === "value" && output.value !== state ? undefined : { state };
      case "write":
        return { state: input.value };
      case "cas": {
        const swaps = state === input.from;
        if (output?.kind === "swapped" && output.swapped !== swaps) return undefined;
        return { state: swaps ? input.to : state };
      }
    }
  },
  isInert: (input, output) =>
    input.kind === "read" || (output?.kind === "swapped" && !output.swapped),
  stateKey: (state) => (state === null ? "null" : `"${state}"`),
  describe: (input, output) => `${describeInput(input)} -> ${describeOutput(output)}`,
};

/** Records a history. Each call ends with one of the three outcomes or remains open. */
export class RegisterRecorder {
  readonly #now: () => number;
  readonly #operations = new Map<number, RegisterOperation>();
  #next = 0;

  /** `now` is any monotonic clock that all clients share. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records a value that is known to be present, like an immediate call and response. */
  holds(key: string, value: string | null): void {
    this.answered(this.called("start", key, { kind: "write", value }), { kind: "done" });
  }

  /** Returns the number with which the call is ended. */
  called(client: number | string, key: string, input: RegisterInput): number {
    const call = this.#next++;
    this.#operations.set(call, { client, key, input, calledAt: this.#now() });
    return call;
  }

  answered(call: number, output: RegisterOutput): void {
    const operation = this.#operations.get(call);
    if (operation === undefined) return;
    this.#operations.set(call, { ...operation, returned: { at: this.#now(), output } });
  }

  /** The operation certainly had no effect and never will. */
  notDone(call: number): void {
    this.#operations.delete(call);
  }

  /**
   * Returns the operations in the order of their calls. Calls without an end have an unknown outcome, and open reads
   * are left out.
   */
  history(): readonly RegisterOperation[] {
    return [...this.#operations.values()].filter(
      ({ input, returned }) => input.kind !== "read" || returned !== undefined,
    );
  }
}

function describeInput(input: RegisterInput): string {
  switch (input.kind) {
    case "read":
      return "read";
    case "write":
      return `write ${JSON.stringify(input.value)}`;
    case "cas":
      return `cas ${JSON.stringify(input.from)} to ${JSON.stringify(input.to)}`;
  }
}

function describeOutput(output: RegisterOutput | undefined): string {
  if (output === undefined) return "unknown";
  if (output.kind === "value") return JSON.stringify(output.value);
  return output.kind === "done" ? "done" : output.swapped ? "swapped" : "not swapped";
}
