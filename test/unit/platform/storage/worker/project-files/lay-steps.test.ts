import type { ExistingEntry } from "../../../../../../src/platform/storage/worker/project-files/entry-files.ts";
import {
  hasChanged,
  nextSyncStep,
  type SyncedEntry,
} from "../../../../../../src/platform/storage/worker/project-files/next-sync-step.ts";
import { table } from "../../../../../support/tables.ts";

const file = (content: string, more: Partial<SyncedEntry> = {}): SyncedEntry => ({
  type: "file",
  mode: 0o644,
  content,
  ...more,
});
const [a, b, c, link] = [file("a"), file("b"), file("c"), file("a", { type: "link" })];

table(
  "a project's file in a volume",
  ({ wanted, laid, found }: { wanted?: SyncedEntry; laid?: SyncedEntry; found?: ExistingEntry }) =>
    nextSyncStep(wanted, laid, found),
  {
    "goes when the project drops it": [{ laid: a, found: a }, "remove"],
    "stays if a task has changed it": [{ laid: a, found: b }, "none"],
    "stays if a task has made it a link": [{ laid: a, found: link }, "none"],
    "stays if only one checkout had it": [{ laid: file("a", { isLocal: true }), found: a }, "none"],
    "may be gone already": [{ laid: a }, "none"],
    "is written if it is missing": [{ wanted: a }, "write"],
    "is replaced if no task has changed it": [{ wanted: b, laid: a, found: a }, "write"],
    "conflicts if both have changed it": [{ wanted: b, laid: a, found: c }, "conflict"],
    "conflicts if it has got entries": [
      { wanted: b, laid: a, found: { ...a, hasEntries: true } },
      "conflict",
    ],
    "conflicts if it has got another type": [{ wanted: a, laid: a, found: link }, "conflict"],
    "only gets its mode if both agree": [{ wanted: b, laid: a, found: b }, "chmod"],
    "keeps a task's content when its mode changes": [{ wanted: a, laid: a, found: b }, "chmod"],
    "gets no mode as a link": [{ wanted: link, found: link }, "none"],
  },
);

table("a project's file has changed", (laid: SyncedEntry) => hasChanged(a, laid), {
  "with its content": [b, true],
  "with its mode": [file("a", { mode: 0o600 }), true],
  "not otherwise": [a, false],
});
