import assert from "node:assert/strict";
import { chmodSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "../../../src/base/log.ts";
import { auditLog } from "../../../src/daemon/access/audit-log.ts";
import { followAccessFile } from "../../../src/daemon/config/access-file.ts";
import { accessWarnings, readAccessOptions } from "../../../src/daemon/config/access-options.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";

describe("the access file and the audit log", () => {
  let folder: string;
  let path: string;

  beforeEach(() => {
    folder = tempFolder("access");
    path = join(folder, "f");
    writeFileSync(path, "", { mode: 0o600 });
  });

  it("reads rights however they were saved", () => {
    const read = followAccessFile(path, silentLogger);
    for (const content of [
      "Zoë Li: read, deploy=shop",
      "\ufeff# team\r\n\r\n\tZoe\u0308 Li :\u00a0read deploy = shop, # admin\r\n",
      Buffer.from("\ufeffZoë Li: read;deploy=shop\r\n", "utf16le"),
    ]) {
      writeFileSync(path, content);
      assert.deepEqual(read(), new Map([["Zoë Li", new Set(["read", "deploy=shop"])]]));
    }
  });

  for (const [content, want] of [
    ["bob read", /f:1: write a name, a colon/],
    ["bob: read\nbob: admin", /f:2: bob is listed twice/],
    ["bob: deploy=", /"deploy=" is not a right/],
    ["*: read", /a name has up to 64/],
    [Buffer.from("zoë: read", "latin1"), /not UTF-8/],
    ["#".repeat(65_537), /at most 64 KiB/],
  ] as const) {
    it(`does not fall back to earlier rights after ${want}`, () => {
      const read = followAccessFile(path, silentLogger);
      read();
      writeFileSync(path, content);
      assert.throws(read, want);
      assert.throws(read, want);
    });
  }

  it("checks the options", () => {
    const read = (value: unknown) => readAccessOptions(new Map([["access-file", value]]), "/data");
    assert.deepEqual(read(undefined), {
      accessFile: undefined,
      auditLog: undefined,
      sshHome: undefined,
    });
    for (const value of ["", "access", true, [path]])
      assert.throws(() => read(value), /absolute path/);
    chmodSync(path, 0o666);
    assert.throws(() => accessWarnings(read(path), true), /everybody may write/);
    assert.match(accessWarnings(read(`${path}.not`), false).join(), /are refused.*no such file/);
  });

  const entry = {
    user: "bob",
    via: "ssh",
    from: "local",
    action: "a\n".repeat(999),
    reason: "b".repeat(999),
    outcome: "done",
  } as const;

  it("keeps five files with lines of limited length", () => {
    const audit = auditLog(path, { clock: new FakeClock(), log: silentLogger });
    for (let round = 0; round < 7; round += 1) {
      truncateSync(path, 10 * 1024 * 1024);
      audit(entry);
    }
    assert.deepEqual(readdirSync(folder), ["f", "f.1", "f.2", "f.3", "f.4"]);
    const { action, reason } = JSON.parse(readFileSync(path, "utf8"));
    assert.deepEqual([action, reason.length], [entry.action, 500]);
  });

  it("gives the daemon's log a line that cannot be written", () => {
    const logged: object[] = [];
    const log = { ...silentLogger, error: (fields: object) => logged.push(fields) };
    auditLog(join(path, "below"), { clock: new FakeClock(), log })(entry);
    assert.match(JSON.stringify(logged), /ENOTDIR.*bob/);
  });
});
