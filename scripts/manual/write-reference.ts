import { writeFileSync } from "node:fs";
import { referencePages } from "./reference.ts";

// The built file lies in dist/scripts/manual.
const root = new URL("../../../", import.meta.url);
for (const [path, text] of Object.entries(await referencePages())) {
  writeFileSync(new URL(path, root), text);
}
