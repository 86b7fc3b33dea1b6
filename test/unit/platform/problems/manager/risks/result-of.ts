/** Runs work that yields between its steps to its end. */
export function resultOf<T>(work: Generator<void, T>): T {
  let step = work.next();
  while (!step.done) step = work.next();
  return step.value;
}
