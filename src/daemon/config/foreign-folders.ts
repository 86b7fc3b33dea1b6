import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** What each version of Skep leaves in its data root from the first start on, or has as a member of a swarm. */
const ownMarks = [
  "ip-reach",
  "hand-made",
  "containers/containers",
  "swarm/member.json",
  "swarm/raft/log",
];
const dockerSwarmMarks = [
  "swarm/docker-state.json",
  "swarm/raft/wal-v3-encrypted",
  "swarm/worker/tasks.db",
];
const dockerMarks = {
  "data-root": [
    ...dockerSwarmMarks,
    "volumes/metadata.db",
    "network/files",
    "overlay2",
    "buildkit",
  ],
  "exec-root": ["libnetwork", "runtime-runc", "containerd/containerd.toml"],
};
/** In these folders of the data root, the daemon deletes what it does not know. */
const sweptFolders = ["swarm", "image", "build", "reserve", "restic"];

interface Roots {
  readonly dataRoot: string;
  readonly execRoot: string;
}

/**
 * Looks for another program's files in the daemon's folders, before anything is written there. A new node gets a
 * refusal. One that already runs there gets a warning, because it may be serving.
 */
export function checkForeignFolders({ dataRoot, execRoot }: Roots): {
  refusal?: string;
  warning?: string;
} {
  const isNew = firstIn(dataRoot, ownMarks) === undefined;
  for (const [option, folder] of [
    ["data-root", dataRoot],
    ["exec-root", execRoot],
  ] as const) {
    const mark = firstIn(folder, dockerMarks[option]);
    if (mark === undefined) continue;
    const fact = `the ${option} ${folder} is Docker's (it has ${mark})`;
    return isNew
      ? {
          refusal: `${fact}; remove "${option}" from skepd's daemon.json or flags, or name an empty folder`,
        }
      : {
          warning: `${fact}, and Docker may delete Skep's files there; drain this node, and let it join again with another ${option}`,
        };
  }
  const taken = isNew && sweptFolders.find((name) => hasFiles(join(dataRoot, name)));
  if (!taken) return {};
  return {
    refusal: `the data-root ${dataRoot} has files in ${taken} that Skep has not stored, and would delete; name an empty folder`,
  };
}

/** Why `swarm` in this data root must not be touched, if Docker has its own swarm there. Both use the same names. */
export function foreignSwarm(dataRoot: string): string | undefined {
  if (firstIn(dataRoot, dockerSwarmMarks) === undefined) return undefined;
  return `${join(dataRoot, "swarm")} has the state of Docker's swarm, which Skep neither uses nor deletes; start skepd with another data-root`;
}

function firstIn(folder: string, names: readonly string[]): string | undefined {
  return names.find((name) => existsSync(join(folder, name)));
}

// Empty folders are left by a first start that has failed, and by the mount points of disks.
function hasFiles(folder: string): boolean {
  try {
    return readdirSync(folder, { withFileTypes: true }).some(
      (entry) => entry.isFile() || (entry.isDirectory() && hasFiles(join(folder, entry.name))),
    );
  } catch {
    return existsSync(folder) && !existsSync(`${folder}/`);
  }
}
