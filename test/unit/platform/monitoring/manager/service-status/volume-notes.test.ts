import { must } from "../../../../../../src/base/assert.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import { withVolumeNote } from "../../../../../../src/platform/monitoring/manager/service-status/volume-notes.ts";
import { aHolder, type State } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aHostWithPath,
  aMounter,
  aMove,
  drained,
  homeOn,
  pending,
} from "../../../storage/manager/volumes/mounting-services.ts";
import {
  db,
  onDrained,
  running,
  type Situation,
  stateOf,
} from "../../../storage/manager/volumes/used-volumes.ts";

const noted = (err: RegExp, kind: string) => having({ err, reason: { kind } });
const [silent, blocked, moving] = [
  having({ err: "", reason: undefined }),
  noted(/but no room$/, "volume"),
  noted(/is moving/, "volume-transfer"),
];
const obstacle = "no room";
const explained = { nodeId: "", status: { state: "PENDING", err: "no suitable node" } } as const;
const withPath = (given: NodeInput): State => ({
  ...running(aMounter("db", ["/srv"], { service: { isReleased: true } }), {}),
  node: [aHostWithPath(1, {}, given), aHostWithPath(2, { kind: "PATH_MISSING" })],
});

table(
  "the status that users see of a task",
  ([volume, given]: Situation) => {
    const view = stateOf([volume, { ...running(db, {}), ...given }]);
    return withVolumeNote(view, must(view.get("task", "t0"), "the task")).status;
  },
  {
    "says nothing of a sound volume": [[{}], silent],
    "says nothing of a new one": [[{ home: null }, { node: [] }], silent],
    "tells of a move": [[{ transfer: aMove }], moving],
    "tells of a copy that is just arriving": [
      [
        { home: { ...homeOn(1), isNew: true } },
        { node: [aHolder(1, [{ state: "COPY_INCOMING" }])] },
      ],
      noted(/is changing/, "volume-transfer"),
    ],
    "tells why the volume cannot leave": [[{ obstacle }, onDrained], blocked],
    "does so while the task waits": [[{ obstacle }, running(db, pending)], blocked],
    "does so in place of its node's error": [
      [{ obstacle }, running(db, { status: { state: "RUNNING", err: "slow" } })],
      blocked,
    ],
    "does not once it has failed": [
      [{ obstacle }, running(db, { status: { state: "FAILED" } })],
      silent,
    ],
    "stays absent": [[{ obstacle }, running(db, { status: null })], null],
    "keeps the scheduler's explanation": [
      [{ obstacle }, running(db, explained)],
      having({ err: "no suitable node" }),
    ],
    "replaces that during a move": [[{ transfer: aMove }, running(db, explained)], moving],
    "tells that a host path holds it on a drained node": [
      [{}, withPath(drained)],
      noted(/service db stays there/, "host-path"),
    ],
    "says nothing of that path on an active node": [[{}, withPath({})], silent],
  },
);
