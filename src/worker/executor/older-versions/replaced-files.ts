import { retry } from "../../../base/async/retry.ts";
import { errorMessage } from "../../../base/errors.ts";

// A running task of 0.4.0 has its writable files saved by a rename. runc cannot mount a file that was replaced so while
// the task's successor was being prepared.
const attemptsMax = 5;

class ReplacedFile extends Error {}

/** Throws the error of a container's creation, and marks it if a mounted file was replaced meanwhile. */
export async function blameReplacedFile(
  cause: unknown,
  isReplaced?: Promise<boolean>,
): Promise<never> {
  throw (await isReplaced) ? new ReplacedFile(errorMessage(cause), { cause }) : cause;
}

/** Calls `create` again after such an error. */
export async function pastReplacedFiles(create: () => Promise<void>): Promise<void> {
  const when = (error: unknown) => error instanceof ReplacedFile;
  await retry(create, { when, attemptsMax }).catch((error: unknown) => {
    throw when(error) ? error.cause : error;
  });
}
