import { ignoreDamage } from "../../../../../../src/platform/monitoring/manager/history/store/segment-files.ts";
import { accepted, refused, table } from "../../../../../support/tables.ts";

table("an error at the opening of the history", (text: string) => ignoreDamage(new Error(text)), {
  "leads to a repair after damage": ["Corruption: bad record length", accepted],
  "deletes nothing on a full disk": ["IO error: LOG: No space left on device", refused(/No space/)],
  "nor on a read-only one": ["IO error: LOCK: Read-only file system", refused(/Read-only/)],
});
