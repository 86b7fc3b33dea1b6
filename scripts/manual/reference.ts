import { skepdReference, skepReference } from "./command-reference.ts";
import { readCommands } from "./commands.ts";
import { composeReference } from "./compose-reference.ts";
import { fieldsReference } from "./fields-reference.ts";

/** The text of each page of the reference, by its path in the repository. */
export async function referencePages(): Promise<Readonly<Record<string, string>>> {
  return {
    "docs/reference/skep.md": skepReference(await readCommands()),
    "docs/reference/skepd.md": skepdReference(),
    "docs/reference/compose.md": composeReference(),
    "docs/reference/fields.md": fieldsReference(),
  };
}
