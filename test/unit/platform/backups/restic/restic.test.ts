import assert from "node:assert/strict";
import {
  explainExit,
  failedFor,
  type Reason,
} from "../../../../../src/platform/backups/restic/failure.ts";
import { addFinding } from "../../../../../src/platform/backups/restic/findings.ts";
import { chooseUnlockMode } from "../../../../../src/platform/backups/restic/locks.ts";
import {
  currentKeyId,
  type Message,
  messageReader,
  parseSnapshots,
} from "../../../../../src/platform/backups/restic/output.ts";

describe("restic's failures", () => {
  const explain = (errors: string, location = "/backups") =>
    explainExit(location, { code: 1, errors });
  const config = "Fatal: unable to open config file: Stat:";
  const question = "\nIs there a repository at the following location?\n/backups\n";
  const cases: readonly (readonly [Reason, string])[] = [
    ["no-program", "node-1: 9: exec: restic: not found"],
    ["no-program", 'exec: "ssh": executable file not found in $PATH'],
    ["password", "Fatal: wrong password or no key found"],
    ["missing", `${config} stat /backups/config: no such file or directory${question}`],
    ["missing", `${config} The specified key does not exist.${question}`],
    ["unreachable", `${config} dial tcp 192.0.2.1:443: connect: connection refused${question}`],
    ["unreachable", `${config} x509: certificate signed by unknown authority${question}`],
    ["denied", `${config} Access Denied.${question}`],
    ["denied", "Permission denied (publickey).\nunable to start the sftp session"],
    ["host-key", "Host key verification failed.\nunable to start the sftp session"],
    ["locked", "unable to create lock in backend: repository is already locked by PID 7 on a"],
    ["full", "Save(<data/0123>) returned error, retrying: write: no space left on device"],
    ["no-snapshot", 'Fatal: invalid id "0123": no matching ID found for prefix "0123"'],
    ["damaged", "ignoring error for /file: ciphertext verification failed"],
    ["damaged", "Load(<data/0123>, 9, 0) returned error: open 0123: no such file or directory"],
    ["unknown", "Fatal: something new"],
    ["damaged", "ignoring error for /_data/wrong password.txt: ciphertext verification failed"],
    ["full", "ignoring error for /_data/a: write /v/_data/empty password: no space left on device"],
    ["unknown", '{"error":{"message":"read _data/AccessDenied: bad"},"item":"/_data/invalid id"}'],
  ];
  for (const [reason, errors] of cases) {
    it(`finds "${reason}" in ${JSON.stringify(errors.slice(0, 80))}`, () => {
      assert.equal(explain(errors).details["restic"], reason);
    });
  }

  it("takes no part of the location for a sign", () => {
    for (const location of [
      "/access denied",
      "sftp:a@b:/access denied",
      "s3:https://h/access denied",
    ]) {
      const errors = `${config} stat /access denied/config: no such file or directory`;
      assert.equal(explain(errors, location).details["restic"], "missing", location);
    }
  });

  it("names the programs that the location needs", () => {
    const errors = "exec: restic: not found";
    assert.match(explain(errors).message, /"apt install restic"/);
    assert.match(explain(errors, "sftp:a@b:c").message, /restic openssh-client/);
  });

  it("quotes one short line without control characters", () => {
    const { message } = explain(`a remark\nFatal: a\u001bb${"c".repeat(1000)}\nmore`);
    assert.match(message, /^restic failed with the repository \/backups \(a bc{1,300}\)$/);
  });

  it("says how a silent restic has ended", () => {
    const killed = { code: null, errors: "" };
    assert.match(explain("").message, /exit code 1/);
    assert.match(explainExit("/backups", killed).message, /it was killed/);
    assert.ok(failedFor(explainExit("/backups", killed, "unreachable"), "unreachable"));
  });
});

describe("restic's output", () => {
  it("lists snapshots by their instant, whatever their zone", () => {
    const json = JSON.stringify([
      { id: "a", time: "2026-03-01T11:00:00.123456789Z", hostname: "h", tags: ["t"], paths: ["/"] },
      { id: "b", time: "2026-03-01T12:00:00+02:00" },
    ]);
    assert.deepEqual(parseSnapshots(json), [
      { id: "b", timeMs: Date.UTC(2026, 2, 1, 10), host: "", tags: [], paths: [] },
      { id: "a", timeMs: Date.UTC(2026, 2, 1, 11) + 123, host: "h", tags: ["t"], paths: ["/"] },
    ]);
    assert.deepEqual(["null\n", "[]\n"].map(parseSnapshots), [[], []]);
  });

  it("takes a failing server for no damage", () => {
    const lines = [
      "Load(<data/0123>, 9, 0) failed: connection reset",
      "Fatal: repository contains errors",
    ];
    assert.equal(lines.reduce(addFinding, undefined), undefined);
  });

  it("finds the key in use", () => {
    assert.equal(currentKeyId('[{"id":"a","current":false},{"id":"b","current":true}]'), "b");
    assert.equal(currentKeyId("[]"), "");
  });

  it("reads messages among plain text, however the output is cut", () => {
    const output = Buffer.from('text\n\u001b[2K{"bytes_done":1}\n{broken\n{"snapshot_id":"é"}\n');
    for (let cut = 0; cut <= output.length; cut += 1) {
      const messages: Message[] = [];
      const read = messageReader((message) => messages.push(message));
      read(output.subarray(0, cut));
      read(output.subarray(cut));
      assert.deepEqual(messages, [{ bytes_done: 1 }, { snapshot_id: "é" }], `cut at ${cut}`);
    }
  });
});

describe("the removal of locks", () => {
  // In minutes.
  const lock = (age: number, watched: number, isOwn = false) => ({
    ageMs: age * 60_000,
    watchedMs: watched * 60_000,
    isOwn,
  });
  const cases = [
    ["leaves a fresh one", [lock(4, 1)], "nothing"],
    ["does not trust a date alone", [lock(900, 5)], "unsafe"],
    ["takes an old one that is not renewed", [lock(31, 8), lock(1, 0)], "expired"],
    ["waits while it would take a live one too", [lock(900, 40), lock(900, 1)], "unsafe"],
    ["need not watch one of its own", [lock(900, 0, true)], "expired"],
    ["takes a dead one from the future", [lock(-900, 31)], "all"],
    ["leaves that one beside a live one", [lock(-900, 31), lock(1, 1)], "nothing"],
  ] as const;
  for (const [name, locks, want] of cases)
    it(name, () => assert.equal(chooseUnlockMode(locks), want));
});
