import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { hostPrograms } from "../../../src/doctor/programs.ts";

const sources = fileURLToPath(new URL("../../../../src", import.meta.url));
const programCall =
  /\b(?:(?:spawn|spawnSync|execFile|runCommand|tryCommand|findProgram|isInstalled)\(|(?:runIn|tryIn)\(\s*[\w.#]+,)\s*"([\w-]+)"/g;
/** Needed only with some kernels. The checks "apparmor" and "encryption" report them. */
const checkedElsewhere = ["apparmor_parser", "wireguard-go"];
/** Run only to cooperate with a service that the host already has. */
const hostServices = ["firewall-cmd", "sshd", "systemctl"];

describe("the doctor's list of programs", () => {
  it("has each program that the daemon starts by a literal name", () => {
    const started = readdirSync(sources, { recursive: true, encoding: "utf8" })
      .filter(
        (path) => path.endsWith(".ts") && !/^(cli|client|console|operations|gen)\//.test(path),
      )
      .flatMap((path) => [...readFileSync(join(sources, path), "utf8").matchAll(programCall)])
      .map(([, name]) => name);
    const unlisted = new Set(started);
    for (const { name } of hostPrograms) unlisted.delete(name);
    assert.deepEqual(unlisted, new Set([...checkedElsewhere, ...hostServices]));
  });
});
