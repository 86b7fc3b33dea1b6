import assert from "node:assert/strict";
import { masksOf } from "../../../../../src/api/syntax/variables/mask.ts";
import { messages } from "../../../../../src/gen/messages.ts";
import { table } from "../../../../support/tables.ts";

const words = "file service stack deploy true with release secret password admin".split(" ");
const masks = masksOf([...words, "no such image", "file hunter22"]);
const unchanged = (text: string): [string, string] => [text, text];

table("a message", masks.message, {
  "keeps Skep's words": unchanged("Creating service shop_web"),
  "keeps them in a nested message": unchanged(
    "Error response from daemon: release 2 of stack shop has failed: service shop_web was removed",
  ),
  "keeps them in a quoted command": unchanged('run "skep service ps --no-trunc web"'),
  "keeps the kind of an object": unchanged("~ secret shop_key"),
  "hides the same word where it is inserted": ["as its file file", "as its file (hidden)"],
  "hides a value that reaches into Skep's words": ["as its file hunter22", "as its (hidden)"],
  "hides a value that equals a whole template": ["no such image", "(hidden)"],
  "hides a part of an image name": ["a.test/the file:1", "a.test/the (hidden):1"],
  "hides values in a diff": [
    '~ Init: false -> true\n~ Args: ["cat the file now"]',
    '~ Init: false -> (hidden)\n~ Args: ["cat the (hidden) now"]',
  ],
  "hides values in another program's error": [
    "exec: file not found; service: invalid",
    "exec: (hidden) not found; (hidden): invalid",
  ],
  "is searched as a whole in the output of a program": [
    "Creating service web\nits last log lines:\nCreating service web",
    "Creating service web\nits last log lines:\nCreating (hidden) web",
  ],
  "is searched as a whole in a very long line": [
    `Creating service ${"x".repeat(4_000)}`,
    `Creating (hidden) ${"x".repeat(4_000)}`,
  ],
});

describe("each message in the source", function () {
  this.timeout(120_000);
  const templates = messages().split("\n");
  const wordMasks = masksOf(words);

  it("is unchanged if the stored values are ordinary words", () => {
    const affected = templates
      .map((template) => template.replaceAll("\t", "7"))
      .filter((text) => wordMasks.data(text) !== text);
    assert.ok(affected.length > 1_000, `only ${affected.length} messages have one of the words`);
    assert.deepEqual(
      affected.map(wordMasks.message).filter((text, index) => text !== affected[index]),
      [],
    );
  });

  it("hides such a word wherever it is inserted", () => {
    const { message } = masksOf(["file"]);
    const count = (text: string) => text.split("file").length;
    const leaks = templates
      // With fewer words, the result can be another of Skep's messages, as "the NAME" becomes "the file".
      .filter((template) => template.includes("\t") && template.split(" ").length > 3)
      // Stored values are never the kind in "KIND NAME not found", the ending of a word, or a service's key.
      .filter((template) => !/[\w\t]\t|\t\w|\t \t|services\.\t/.test(template))
      .filter((template) => count(message(template.replaceAll("\t", "file"))) > count(template));
    assert.deepEqual(leaks, []);
  });
});
