import assert from "node:assert/strict";
import type { ClusterVolumeJson, TransferJson } from "../../../src/api/wire/cluster-volume.ts";
import { taskNotes, taskRows } from "../../../src/cli/output/tasks.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import {
  backupText,
  staleCopyCommand,
  staleCopyText,
  transferText,
  volumeNotes,
} from "../../../src/client/text/volume-texts.ts";
import { leavingVolumes } from "../../../src/operations/nodes/leaving-volumes.ts";
import { progressReporter } from "../../../src/operations/progress.ts";
import { noNames } from "../../../src/operations/services/task-labels.ts";
import { transferOutcome } from "../../../src/operations/volumes/wait-for-transfer.ts";
import { wireTask } from "../../support/console/wire-objects.ts";
import { aSession } from "../../support/fakes/session.ts";

const nowMs = Date.parse("2026-03-10T12:00:00Z");
const volume = (more: Partial<ClusterVolumeJson> = {}): ClusterVolumeJson => ({
  ...{ ID: "data", Name: "data", Policy: "follow", Labels: {}, NodeID: "n1", Hostname: "node1" },
  ...{ Size: 0, Users: ["db"], State: "ready", Note: "", StaleCopies: [], ...more },
});
const transfer = (more: Partial<TransferJson> = {}): TransferJson => ({
  ...{ ID: "t1", Kind: "move", Stage: "copying", Hostname: "node2", CopiedBytes: 0, TotalBytes: 0 },
  ...more,
});
const failure = (TransferID: string) => ({
  TransferID,
  Reason: "disk full",
  At: "2026-03-10T11:55:00Z",
});

describe("the outcome of a transfer to node2", () => {
  const moved = { NodeID: "n2", Hostname: "node2" };
  const cases: { name: string; given: Partial<ClusterVolumeJson>; want: unknown }[] = [
    { name: "it lasts", given: { Transfer: transfer() }, want: "waiting" },
    {
      name: "the target has yet to activate the copy",
      given: { ...moved, State: "switching" },
      want: "waiting",
    },
    { name: "the target has the volume", given: moved, want: "done" },
    {
      name: "the next one has begun",
      given: { ...moved, Transfer: transfer({ ID: "t2" }) },
      want: "done",
    },
    { name: "an earlier one failed", given: { ...moved, Failure: failure("t0") }, want: "done" },
    {
      name: "it was undone",
      given: { Failure: failure("t1") },
      want: { failed: "volume data stays on node1: disk full" },
    },
    {
      name: "it was cancelled",
      given: {},
      want: { failed: "volume data stays on node1: the transfer to node2 was cancelled" },
    },
    {
      name: "the target went down after the switch",
      given: { ...moved, State: "unreachable", Note: "down" },
      want: { failed: "down" },
    },
  ];
  for (const { name, given, want } of cases) {
    it(`when ${name}`, () =>
      assert.deepEqual(transferOutcome("t1", "node2", [volume(given)]), want));
  }
});

describe("a volume of a drained node", () => {
  const cases: { name: string; given: Partial<ClusterVolumeJson>; want: string[] }[] = [
    { name: "a service names it", given: {}, want: ["moving"] },
    { name: "a user moves it", given: { Users: [], Transfer: transfer() }, want: ["moving"] },
    { name: "no node can take it", given: { State: "blocked" }, want: ["stuck"] },
    { name: "the node is down", given: { State: "unreachable" }, want: ["stuck"] },
    { name: "only a container has it", given: { Users: ["shell"] }, want: ["unused"] },
    { name: "it has left", given: { NodeID: "n2" }, want: ["moved"] },
    { name: "it is a cache", given: { Policy: "cache" }, want: [] },
  ];
  for (const { name, given, want } of cases) {
    it(`is ${want[0] ?? "left out"} if ${name}`, () => {
      const groups = Object.entries(leavingVolumes("n1", [volume(given)], new Set(["db"])));
      assert.deepEqual(
        groups.flatMap(([group, members]) => (members.length > 0 ? [group] : [])),
        want,
      );
    });
  }
});

describe("texts about volumes", () => {
  const LastBackup = "2026-03-10T09:00:00Z";
  const copy = {
    ID: "3fa9c2d41b07aaaa",
    NodeID: "n2",
    Hostname: "node2",
    Size: 1200,
    Aside: true,
    Since: "2026-03-08T12:00:00Z",
  };
  const cases: [got: () => unknown, want: string][] = [
    [() => transferText(transfer()), "copying to node2"],
    [
      () => transferText(transfer({ CopiedBytes: 499, TotalBytes: 1000 })),
      "copying to node2: 49% of 1kB",
    ],
    [
      () => transferText(transfer({ Kind: "restore", CopiedBytes: 9, TotalBytes: 5 })),
      "restoring on node2: 100% of 5B",
    ],
    [
      () => transferText(transfer({ Stage: "final" })),
      "stopping its tasks and copying the rest to node2",
    ],
    [() => backupText(volume({ LastBackup }), nowMs), "3 hours ago"],
    [() => backupText(volume({ BackupError: "x" }), nowMs), "failed"],
    [
      () => backupText(volume({ LastBackup, BackupError: "x" }), nowMs),
      "failed (last good: 3 hours ago)",
    ],
    [
      () => staleCopyText({ ...copy, ExpiresAt: "2026-03-15T12:00:00Z" }, nowMs),
      "3fa9c2d41b07 on node2, 1.2kB, set aside 2 days ago, deleted in 5 days",
    ],
    [
      () => staleCopyText({ ...copy, ReplacedBy: "restore" }, nowMs),
      "3fa9c2d41b07 on node2, 1.2kB, set aside by a restore 2 days ago",
    ],
    [() => staleCopyCommand("data", copy), "skep volume use data node2 --copy 3fa9c2d41b07"],
    [
      () => volumeNotes(volume({ Failure: failure("t1") }), nowMs).join(),
      "a transfer of volume data was undone 5 minutes ago: disk full",
    ],
    [
      () =>
        volumeNotes(volume({ Failure: failure("t1"), Note: "blocked: disk full" }), nowMs).join(),
      "blocked: disk full",
    ],
  ];
  for (const [got, want] of cases) it(`say "${want}"`, () => assert.equal(got(), want));
});

describe("the note of a task about its volume", () => {
  const Err = "volume data is on node node1, which is down: bring the node back";
  const waiting = wireTask(2, "pending", "running", {
    Status: { State: "pending", Err, Reason: "volume", PortStatus: {} },
  });

  it("stands whole below the table while the task is current", () => {
    const ended = { ...waiting, DesiredState: "shutdown" as const };
    assert.deepEqual(taskNotes([ended, waiting, wireTask(1, "failed")], noNames.services), [
      `web.1: ${Err}`,
    ]);
  });

  it("is not cut in other formats", () => {
    const [row] = taskRows([waiting], noNames, nowMs, { trunc: true, format: "{{.Error}}" });
    assert.ok(row?.includes(`"${Err}"`));
  });
});

describe("progress", () => {
  function shown(terminal: boolean, ...states: string[][]): string[] {
    const printed: string[] = [];
    const print = (text: string): void => void printed.push(text);
    const { signal: interrupted } = new AbortController();
    const client = new ApiClient("unix:///unused");
    const showProgress = progressReporter(
      aSession({
        client,
        print,
        warn: print,
        terminal,
        columns: 10,
        interrupted,
        now: () => 0,
      }),
    );
    for (const lines of states) showProgress(lines);
    return printed;
  }

  it("prints only new lines into a file", () => {
    assert.deepEqual(shown(false, ["a", "b"], ["a", "b"], ["a", "c\n"]), ["a", "b", "c\\n"]);
  });

  it("wraps long lines on a terminal, and overwrites all their rows", () => {
    assert.deepEqual(shown(true, ["one two three 0123456789ab"], ["done"]), [
      "one two\nthree\n012345678\n9ab",
      "\u001b[4A\u001b[Jdone",
    ]);
  });
});
