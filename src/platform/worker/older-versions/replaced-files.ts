import { errorMessage } from "../../../base/errors.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { MountSpec } from "../../../runtime/container-spec.ts";
import { hasOutdatedFile } from "../kept/kept-files.ts";

// A running task of 0.4.0 has its writable files saved by a rename. runc cannot mount a file that was replaced so while
// the task's successor was being prepared.

const attemptsMax = 5;

class ReplacedFile extends Error {}

/** Throws the error of a container's creation, and marks it if a kept file was replaced meanwhile. */
export async function blameReplacedFile(
  cause: unknown,
  task: Task,
  mounts: readonly MountSpec[],
): Promise<never> {
  const ofVolumes = mounts.filter(({ volume }) => volume !== undefined);
  if (await hasOutdatedFile(task, ofVolumes))
    throw new ReplacedFile(errorMessage(cause), { cause });
  throw cause;
}

/** Calls `create` again after such an error. */
export async function pastReplacedFiles(create: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await create();
    } catch (error) {
      if (!(error instanceof ReplacedFile)) throw error;
      if (attempt === attemptsMax) throw error.cause;
    }
  }
}
