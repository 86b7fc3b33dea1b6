import type { ReleaseState } from "../../../../../../src/gen/skep/ReleaseState.ts";
import type { RunInput } from "../../../../../../src/gen/skep/Run.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { releaseEntries } from "../../../../../../src/platform/problems/manager/journal/release-entries.ts";
import { runEntries } from "../../../../../../src/platform/problems/manager/journal/run-entries.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aService } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, exit1, nowMs } from "../detection/tasks.ts";

const open = { id: "a", createdAt: ago(30), iteration: {}, tasks: [{ id: "t", nodeId: "node1" }] };
const succeeded: RunInput = { ...open, outcome: "RUN_SUCCEEDED", endedAt: ago(0) };

table(
  "the entry for a run",
  ([before, after]: [RunInput[], RunInput[]]) => {
    const [previous, object] = [before, after].map((runs) =>
      aService({ meta: { updatedAt: ago(0) }, runs: { runs } }),
    ) as [Service, Service];
    const view = stateWith({ node: [aHost(1)], service: [object] });
    return [...runEntries([{ kind: "update", table: "service", previous, object }], view, nowMs)];
  },
  {
    "has its node and duration": [
      [[open], [succeeded]],
      having([{ node: "host1", fact: { type: "run", tookMs: 30_000, error: undefined } }]),
    ],
    "says why it has failed": [
      [[open], [{ ...succeeded, outcome: "RUN_FAILED", error: exit1 }]],
      having([{ fact: { error: exit1 } }]),
    ],
    "says why it was cancelled": [
      [[open], [{ ...succeeded, outcome: "RUN_CANCELLED", stopReason: "ann cancelled it" }]],
      having([{ fact: { error: "ann cancelled it" } }]),
    ],
    "waits for its end": [[[], [open]], []],
    "is not repeated": [[[succeeded], [succeeded]], []],
    "is written if the run is recorded only at its end": [
      [[], [succeeded]],
      having([{ node: "host1" }]),
    ],
    "is not written long after its end": [[[], [{ ...succeeded, endedAt: ago(600) }]], []],
    "is missing for a one-off command": [[[], [{ ...succeeded, iteration: null, oneOff: {} }]], []],
  },
);

const release = (state: ReleaseState) =>
  completeObject("release", {
    state,
    files: [
      { name: "a", outcome: "changed" },
      { name: "b", outcome: "unchanged" },
    ],
  });

table(
  "the entries for a release",
  ([state, before]: [ReleaseState, ReleaseState?]) =>
    [...releaseEntries(release(state), before && release(before))].map(({ fact }) => fact),
  {
    "name the changed files at its beginning": [
      ["RELEASE_DEPLOYING"],
      having([{ type: "release-begun", files: ["a"] }]),
    ],
    "tell its end": [
      ["RELEASE_DEPLOYED", "RELEASE_DEPLOYING"],
      having([{ type: "release-ended", error: undefined }]),
    ],
    "tell it only once": [["RELEASE_DEPLOYED", "RELEASE_DEPLOYED"], []],
  },
);
