import type { RestoreLimit } from "../../../../../../src/gen/skep/RestoreLimit.ts";
import type { TransferReport } from "../../../../../../src/gen/skep/TransferReport.ts";
import { limitTags, parseLimitTags } from "../../../../../../src/model/backups/restore-limits.ts";
import {
  acceptsMetadataLoss,
  attemptsAfter,
} from "../../../../../../src/platform/storage/manager/volumes/restore-attempts.ts";
import { aHost, aVolume } from "../../../../../support/fakes/states.ts";
import { partOf, table } from "../../../../../support/tables.ts";

const restoring = (lossyNodeIds: string[], limits: RestoreLimit[] = [], isAutomatic = true) =>
  aVolume({
    transfer: { toNodeId: "node2", ...(isAutomatic && { automatic: {} }) },
    failure: { attempts: { lossyNodeIds } },
    backups: { result: { limits: { limits } } },
  });
const lossy = { failure: "differs", metadataLoss: "differs" };
const onExt4 = [{ fileSystem: "ext4", reason: "too large" }];

table(
  "a failed attempt on node2",
  ([before, ...reports]: [string[], ...Partial<TransferReport>[]]) =>
    Object.values(attemptsAfter(restoring(before), reports.map(partOf<TransferReport>))),
  {
    "records a loss of metadata": [
      [["node3"], lossy, {}],
      [["node3", "node2"], false],
    ],
    "records none if another volume has failed too": [
      [[], lossy, { failure: "full" }],
      [[], false],
    ],
    "records none if the node went down": [
      [[], { metadataLoss: "accepted" }],
      [[], false],
    ],
    "forgets the node's loss while the repository is away": [
      [["node2", "node3"], { failure: "away", isRepositoryUnavailable: true }],
      [["node3"], true],
    ],
  },
);

table(
  "a restore on node2 may lose metadata",
  ([volume, ...fileSystems]: [ReturnType<typeof restoring>, ...(string | undefined)[]]) => {
    const hosts = ["xfs", ...fileSystems].map((fileSystem, index) =>
      aHost(index + 1, { volumes: fileSystem ? { fileSystem } : {} }),
    );
    return acceptsMetadataLoss(hosts, volume);
  },
  {
    "not at first": [[restoring([]), "ext4"], false],
    "not because another node has lost some": [[restoring(["node3"]), "ext4", "ext4"], false],
    "when it is chosen again": [[restoring(["node2", "node3"]), "ext4", "ext4"], true],
    "if the backup fits no other node": [[restoring([], onExt4), "ext4", "ext4"], true],
    "not if it fits one": [[restoring([], onExt4), "ext4", "xfs"], false],
    "not if a file system is unknown": [[restoring([], onExt4), "ext4", undefined], false],
    "not if a user has started it": [[restoring(["node2"], onExt4, false), "ext4"], false],
  },
);

const awkward = [{ fileSystem: "", reason: '"a,b:c=%+&é" is odd' }];
table(
  "the tags of limits",
  (limits: RestoreLimit[]) =>
    parseLimitTags(
      limitTags(limits)
        .join()
        .split(",")
        .map((tag) => tag.slice("limit=".length)),
    ),
  { "keep any reason": [awkward, awkward] },
);
