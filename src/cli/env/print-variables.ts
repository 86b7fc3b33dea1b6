import { formatAge, parseTime } from "../../client/text/units.ts";
import { listVariables } from "../../operations/variables/list-variables.ts";
import { invalid } from "../../project/values/values.ts";
import { type ListingFlags, printList, type Session } from "../session.ts";
import { type Column, checkFormat } from "../text/list.ts";

const columns: readonly Column[] = [
  ["NAME", "Name"],
  ["UPDATED", "Updated"],
  ["BY", "User"],
  ["FILES", "Files"],
  ["PENDING", "Pending"],
  ["STORED", "Stored"],
  ["SOURCE", "Source"],
  ["OVERRIDES", "Overrides"],
  ["UPDATED AT", "UpdatedAt", "hidden"],
];

/** Runs `skep env ls`. */
export async function printVariables(
  session: Session,
  findStack: () => Promise<string>,
  flags: ListingFlags,
): Promise<void> {
  checkFormat(flags.format);
  // The default is an empty prefix, which matches every name.
  const prefixes = (flags.filter ?? ["name="]).map((text) => {
    if (!text.startsWith("name=")) throw invalid("--filter", text, "key=value with the key name");
    return text.slice("name=".length);
  });
  // Scripts pass the names of `--quiet` to `skep env unset`, so it lists only stored variables.
  const variables = await listVariables(session, await findStack(), {
    onlyStored: flags.quiet ?? false,
  });
  const rows = variables
    .filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)))
    .map(({ name, variable, pending, stored, source, overrides }) => [
      name,
      variable ? formatAge(session.now() - parseTime(variable.UpdatedAt)) : "",
      variable?.User ?? "",
      variable?.Files?.join(", ") ?? "",
      pending.join(", "),
      stored,
      source,
      overrides,
      variable?.UpdatedAt ?? "",
    ]);
  printList(session, columns, rows, flags);
}
