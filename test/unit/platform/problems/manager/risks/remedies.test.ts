import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  advisedCommands,
  assertAccepted,
  refusalOf,
} from "../../../../../support/manual/advised-commands.ts";
import { releasedFolder } from "../../../../../support/testdata.ts";

const sources = join(releasedFolder, "../../src");
const filesIn = (folder: string) =>
  readdirSync(join(sources, folder))
    .filter((name) => name.endsWith(".ts"))
    .map((name) => join(folder, name));

// The tables beside this file check the printed commands, also those whose words or flags are computed.
describe("the commands in the sources of swarm check", () => {
  it("are accepted by the CLI", async () => {
    const files = [
      ...[
        "platform/problems/manager/risks",
        "platform/problems/manager/detection",
        "doctor",
      ].flatMap(filesIn),
      "rest/translate/cluster/swarm-check.ts",
    ];
    const commands = files
      .map((file) => readFileSync(join(sources, file), "utf8"))
      .flatMap((text) =>
        advisedCommands(text.replaceAll(/\$\{(?!flags|spread)[\w.(), ]+\}/g, "name")),
      )
      .filter((command) => !command.includes("$"))
      .map((command) => command.replace(/ [<>] \S+$/, ""));
    assert.ok(commands.length > 25, commands.join("\n"));
    await assertAccepted(commands);
  });

  it("would not be with a wrong word, flag or number of arguments", async () => {
    for (const rest of ["retyre a", "retire --nope a", "retire", "ls a"])
      assert.notEqual(await refusalOf(`skep node ${rest}`), "", rest);
  });
});
