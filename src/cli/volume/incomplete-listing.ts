import { hasReason } from "../../client/routes/api-error.ts";

/**
 * Prints a list of backups. If some snapshots cannot be read, it prints the other backups and then throws, so that a
 * user can choose one, but a script does not take the last row for the latest backup.
 */
export async function printEvenIfIncomplete(
  print: (partial: true | undefined) => Promise<void>,
): Promise<void> {
  try {
    await print(undefined);
  } catch (error) {
    if (hasReason(error, "incomplete-listing")) await print(true);
    throw error;
  }
}
