import {
  redactEntry,
  redactEvent,
} from "../../../../../../src/platform/problems/manager/journal/redact.ts";
import type { Entry } from "../../../../../../src/platform/problems/model/entry.ts";
import { having, type Parts, partOf, table } from "../../../../../support/tables.ts";

const mask = (text: string) => text.replaceAll("secret", "***");
const masks = { data: mask, message: mask };

table("a stored entry", (fact: Parts<Entry["fact"]>) => redactEntry(partOf({ fact }), masks).fact, {
  "hides values in free text only": [
    { cause: "bad secret", task: "secret", count: 2 },
    { cause: "bad ***", task: "secret", count: 2 },
  ],
  "hides them in lists": [
    { changes: [["Image", "a", "secret"]] },
    { changes: [["Image", "a", "***"]] },
  ],
  "has texts of at most 600 characters": [
    { cause: "x".repeat(601) },
    having({ cause: /^x{599}…$/ }),
  ],
  "has lists of at most 200 items": [
    { files: Array(201).fill("f") },
    { files: Array(200).fill("f") },
  ],
});

table(
  "a stored event",
  (key: string) => redactEvent(partOf({ attributes: { [key]: "secret" } }), masks).attributes[key],
  {
    "hides a value in its image": ["image.new", "***"],
    "keeps its name": ["name", "secret"],
  },
);
