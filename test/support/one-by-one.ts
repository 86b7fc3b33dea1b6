/** The items of a stream of batches. */
export async function* oneByOne<T>(
  batches: AsyncIterable<readonly T[]>,
): AsyncGenerator<T, void, void> {
  for await (const batch of batches) yield* batch;
}
