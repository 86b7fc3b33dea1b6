import { forEachLimited } from "../../base/async/for-each-limited.ts";

const layersAtOnce = 3;

/** Transfers a few layers at a time. After an error it starts no more, and throws it when all others have ended. */
export async function transferLayers<T>(
  layers: Iterable<T>,
  transfer: (layer: T) => Promise<void>,
): Promise<void> {
  let hasFailed = false;
  const errors = await forEachLimited(layers, layersAtOnce, async (layer) => {
    if (hasFailed) return;
    await transfer(layer).catch((error: unknown) => {
      hasFailed = true;
      throw error;
    });
  });
  if (errors.length > 0) throw errors[0];
}
