import { retry } from "../../base/async/retry.ts";
import { errorMessage } from "../../base/errors.ts";

// Files that a running task has on a tmpfs are saved to their volume by renaming over the last copy (`TmpfsFiles`). If
// that races with the preparation of the task's successor, runc fails to mount the file.
const attemptsMax = 5;

class ReplacedFileError extends Error {}

/** Rethrows a container creation error, marking it as retryable if a mounted file was replaced in the meantime. */
export async function blameReplacedFile(
  cause: unknown,
  isReplaced?: Promise<boolean>,
): Promise<never> {
  throw (await isReplaced) ? new ReplacedFileError(errorMessage(cause), { cause }) : cause;
}

/** Retries `create` after errors marked by `blameReplacedFile`. */
export async function retryOnReplacedFile(create: () => Promise<void>): Promise<void> {
  const isReplacedFile = (error: unknown) => error instanceof ReplacedFileError;
  await retry(create, { when: isReplacedFile, attemptsMax }).catch((error: unknown) => {
    throw isReplacedFile(error) ? error.cause : error;
  });
}
