import { valuesIn } from "../../../../../src/project/variables/env-texts.ts";
import { table } from "../../../../support/tables.ts";
import { type Deploy, inputsAfter } from "./deploys.ts";

// The recorded value of DB, for a file of each kind.
function recorded(deploysOf: (path: string) => Deploy[]): string {
  const [dotenv, envFile] = [".env", "api.env"].map((path) => {
    const file = inputsAfter(deploysOf(path))?.Files.find(({ Path }) => Path === path);
    return file?.OmittedNames?.includes("DB") ? "withheld" : valuesIn(file?.Text ?? "").get("DB");
  });
  return dotenv === envFile ? String(dotenv) : `${dotenv} and ${envFile}`;
}

const own = (path: string, value: string, by = "ann") => ({
  by,
  files: { [path]: value && `DB=${value}` },
});
const imported = (path: string) => ({ imported: { [path]: "DB=imported" } });
const set = { stored: { DB: "set" } };

table("a private line that the store overrides", recorded, {
  "is recorded if it equals the import": [
    (path) => [own(path, "old"), { ...own(path, "imported"), ...imported(path) }],
    "imported",
  ],
  "stays in the checkout if it differs from the import": [
    (path) => [
      { ...own(path, "secret"), ...imported(path) },
      { by: "ci", ...imported(path) },
    ],
    "withheld",
  ],
  "leaves the line that has run": [
    (path) => [own(path, "live"), { ...own(path, "dev", "bob"), ...imported(path) }],
    "live",
  ],
  "leaves it also if the file is empty": [
    (path) => [own(path, "live"), { ...own(path, "", "bob"), ...imported(path) }],
    "live",
  ],
  "leaves a colleague's line below a single value": [
    (path) => [own(path, "live"), { ...own(path, "dev", "bob"), ...set }],
    "live",
  ],
  "replaces one's own line below a single value": [
    (path) => [own(path, "old"), { ...own(path, "new"), ...set }],
    "new",
  ],
});
