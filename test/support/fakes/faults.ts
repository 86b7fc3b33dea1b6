import assert from "node:assert/strict";
import { settle } from "./fake-clock.ts";

type Fault = "fails" | "is late";
type AsyncMethod<T> = {
  [K in keyof T]: T[K] extends (...given: never[]) => Promise<unknown> ? K : never;
}[keyof T];

/** Records the named steps of an operation, and makes one of them fail or wait. */
export class Steps {
  /** In the order in which they first began. */
  readonly begun = new Set<string>();
  readonly #faulty: { readonly name: string; readonly strike: () => Promise<void> } | undefined;

  constructor(faulty?: { readonly name: string; readonly strike: () => Promise<void> }) {
    this.#faulty = faulty;
  }

  /** Records something that cannot fail, such as an event. */
  note(name: string): void {
    this.begun.add(name);
  }

  /** Makes a step of `work`. A fault strikes before the work begins. */
  step<Given extends unknown[], T = void>(
    name: string,
    work?: (...given: Given) => T | Promise<T>,
  ): (...given: Given) => Promise<T> {
    return async (...given) => {
      this.note(name);
      if (name === this.#faulty?.name) await this.#faulty.strike();
      return (await work?.(...given)) as T;
    };
  }

  /** Makes a step of a method of a real object. */
  patch<T extends object>(name: string, target: T, method: AsyncMethod<T>): void {
    const original = target[method] as (...given: unknown[]) => Promise<unknown>;
    Object.assign(target, { [method]: this.step(name, original.bind(target)) });
  }
}

/** As the last step of `inOrder`: the operation resolves. */
export const success = "success";

/**
 * Tests that each step of an operation waits for the one before it. Every step but the last is made to fail, and to be
 * late; nothing that follows it may then begin. `run` performs the operation, and settles when that has ended. Steps
 * that `order` does not name are ignored.
 */
export function inOrder(
  title: string,
  order: readonly [string, string, ...string[]],
  run: (steps: Steps) => Promise<unknown>,
): void {
  const check = async (at: number, fault: Fault): Promise<void> => {
    const name = order[at] ?? "";
    const begun = () => [...steps.begun].filter((step) => order.includes(step));
    const injected = new Error(`${name} has failed`);
    let begunMeanwhile: string[] | undefined;
    let delay: Promise<void> | undefined;
    const strike = async () => {
      if (fault === "fails") throw injected;
      delay ??= settle().then(() => {
        begunMeanwhile = begun();
      });
      await delay;
    };
    const steps = new Steps({ name, strike });
    await run(steps).then(
      () => steps.note(success),
      (error: unknown) => {
        if (fault === "is late" || !steps.begun.has(name)) throw error;
      },
    );
    await delay;
    assert.deepEqual(begunMeanwhile ?? begun(), order.slice(0, at + 1));
    if (fault === "is late") assert.deepEqual(begun(), order);
  };
  describe(title, () => {
    for (const [at, name] of order.slice(0, -1).entries()) {
      it(`waits if "${name}" is late`, () => check(at, "is late"));
      it(`goes no further if "${name}" fails`, () => check(at, "fails"));
    }
  });
}
