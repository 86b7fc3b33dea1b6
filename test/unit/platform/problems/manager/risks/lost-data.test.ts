import type { SavedImageInput } from "../../../../../../src/gen/skep/SavedImage.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { Volume } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeBackupsInput } from "../../../../../../src/gen/skep/VolumeBackups.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { imageRisks } from "../../../../../../src/platform/problems/manager/risks/image-risks.ts";
import {
  volumeRemedy,
  volumeRisks,
} from "../../../../../../src/platform/problems/manager/risks/volume-risks.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aNamedService,
  aVolume,
  down,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { made, node, pulled } from "../../../images/manager/nodes.ts";
import { ago, nowMs } from "../detection/tasks.ts";
import { resultOf } from "./result-of.ts";

const holder = aHolder(1);

table(
  "the volumes that are lost with a node",
  (volume: Volume[]) =>
    resultOf(volumeRisks(stateWithData({ volume }), holder, nowMs, false)).volumes,
  {
    "are sorted by name": [
      ["b", "c", "a"].map((id) => aVolume({ id, name: id })),
      having(["a", "b", "c"].map((volume) => ({ volume }))),
    ],
    "exclude those of other nodes": [[aVolume({ home: { nodeId: "node2" } })], []],
    "may have no backup": [
      [aVolume()],
      having([{ backedUpAt: null, risk: { text: /has no backup/ } }]),
    ],
    "have the age of their backup": [
      [aVolume({ backups: { lastAt: ago(300) } })],
      having([{ risk: { text: /made 5 minutes ago/ } }]),
    ],
    "count no backup that is missing": [
      [aVolume({ backups: { lastAt: ago(300), missing: {} } })],
      having([{ backedUpAt: null }]),
    ],
  },
);

const movedFrom = (copyId: string) =>
  aVolume({ home: { nodeId: "node2" }, replaced: [{ copyId }] });

table(
  "a host's own volumes that are lost",
  ([copy, ...volume]: [VolumeCopyInput, ...Volume[]]) =>
    resultOf(volumeRisks(stateWith({ volume }), aHolder(1, [copy]), nowMs, false)).localVolumes.map(
      (risk) => risk.volume,
    ),
  {
    "include one with data": [[{}], ["data"]],
    "exclude an empty one": [[{ isEmpty: true }], []],
    "exclude a copy that is set aside": [[{ state: "COPY_ASIDE" }], []],
    "exclude a cache": [[{ labels: { "skep.volume": "cache" } }], []],
    "exclude the home of a volume": [[{}, aVolume()], []],
    "exclude a replaced copy": [[{}, movedFrom("copy1")], []],
    "include it if another copy was replaced": [[{}, movedFrom("copy3")], ["data"]],
  },
);

const backUp = 'run "skep volume backup data"';

table(
  "the remedy for a volume with a schedule",
  ([backups, given]: [VolumeBackupsInput, State?]) =>
    volumeRemedy(stateWithData(given), aVolume({ labels: { "skep.backup": "@daily" }, backups })),
  {
    "is a first backup": [[{}], backUp],
    "is another attempt after a failure": [[{ lastAt: ago(9), error: "full" }], backUp],
    "is a restore once it has a backup": [[{ lastAt: ago(9) }], /skep volume restore data/],
    "begins with what prevents backups": [
      [{}, { node: [aHolder(1, [{}], down)] }],
      `node host1 is down; then ${backUp}`,
    ],
  },
);

const runs = (image: string, given: ServiceInput = {}) => ({
  service: [aNamedService("web", { task: { container: { image } } }, given)],
});
const saved = (given: SavedImageInput) => ({
  cluster: [
    aCluster({
      repository: {},
      savedImages: { images: [{ id: "a", state: "IMAGE_SAVED", ...given }] },
    }),
  ],
});
const lost = having([
  { hasSource: false, risk: { text: /^image app:1 of web .* cannot be had any more$/ } },
]);

table(
  "the last copy of an image",
  (given: State) =>
    resultOf(
      imageRisks(
        stateWith({ node: [node("m1", [made("a", 1)])], ...runs("app:1"), ...given }),
        nowMs,
      ),
    ).get("m1"),
  {
    "is lost": [{}, lost],
    "comes from its backup": [
      saved({}),
      having([{ hasSource: true, risk: { text: /repository of backups/ } }]),
    ],
    "is lost if only another is saved": [saved({ id: "b" }), lost],
    "is lost until it is saved": [saved({ state: "IMAGE_UNSAVED" }), lost],
    "is lost if its backup cannot be read": [saved({ readError: "damaged" }), lost],
    "comes from the registry of its digest": [
      {
        ...runs("app@sha256:d"),
        node: [node("m1", [{ ...pulled("a", 1), digests: ["sha256:d"] }])],
      },
      having([{ hasSource: true, risk: { text: /depends on its registry/ } }]),
    ],
    "does not matter for a service that is being removed": [
      runs("app:1", { pendingDelete: true }),
      undefined,
    ],
  },
);
