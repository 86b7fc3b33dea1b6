import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { failedPrecondition } from "../../base/errors.ts";
import { ifPresent } from "./files.ts";

/**
 * Throws FAILED_PRECONDITION for the folder of a volume that Docker has filled. A data root may be shared with Docker,
 * and a volume that Skep takes over there would be deleted with `volume rm`.
 */
export async function checkNotDockerVolume(folder: string): Promise<void> {
  const dockerDatabase = await ifPresent(stat(join(folder, "../metadata.db")));
  if (!dockerDatabase?.isFile()) return;
  const skepRecord = await ifPresent(stat(join(folder, "volume.json")));
  if (skepRecord) return;
  const dataEntries = await ifPresent(readdir(join(folder, "_data")));
  if (!dataEntries?.length) return;
  const message = `${folder} is a volume of Docker; choose another name, or give skepd a data-root of its own`;
  throw failedPrecondition(message);
}
