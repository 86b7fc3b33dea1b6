import assert from "node:assert/strict";

/** Asserts something of a call. */
type Check = (call: () => unknown) => void;
export type Parts<T> = T extends (...given: never[]) => unknown
  ? T
  : { [K in keyof T]?: Parts<T[K]> };

/** Makes a test of each row. What it wants is a value, a pattern for a text, or one of the checks below. */
export function table<Given>(
  title: string,
  decide: (given: Given) => unknown,
  rows: Readonly<Record<string, readonly [given: NoInfer<Given>, want: unknown]>>,
): void {
  describe(title, () => {
    for (const [name, [given, want]] of Object.entries(rows))
      it(name, () => check(() => decide(given), want));
  });
}

/** Like `table`, for a function that returns a promise. */
export function asyncTable<Given>(
  title: string,
  run: (given: Given) => Promise<unknown>,
  rows: Readonly<Record<string, readonly [given: NoInfer<Given>, want: unknown]>>,
): void {
  describe(title, () => {
    for (const [name, [given, want]] of Object.entries(rows))
      it(name, () => run(given).then((result) => check(() => result, want)));
  });
}

export const accepted: Check = (call) => assert.doesNotThrow(call);

export function refused(message: RegExp): Check {
  return (call) => assert.throws(call, message);
}

/** The result has these fields, and may have others. A list must have the same length. */
export function having(fields: object): Check {
  return (call) => {
    const result = call();
    assert.ok(result, "there is no result");
    if (Array.isArray(fields))
      assert.equal(Reflect.get(result, "length"), fields.length, JSON.stringify(result));
    for (const [key, want] of Object.entries(fields)) {
      const isNested = Array.isArray(want) || want?.constructor === Object;
      check(() => Reflect.get(result, key), isNested ? having(want) : want);
    }
  };
}

/** A large input with only the fields that the decision reads. */
export function partOf<T>(fields: NoInfer<Parts<T>>): T {
  return fields as T;
}

function check(call: () => unknown, want: unknown): void {
  if (typeof want === "function") want(call);
  else if (want instanceof RegExp) assert.match(call() as string, want);
  else assert.deepEqual(call(), want);
}
