import { readdir, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Clock, sleep } from "../../../base/clock.ts";
import type { DockerFacts } from "../../../gen/skep/DockerFacts.ts";
import { dockerSockets, isDockerSocket } from "../../../worker/volumes/bind-source.ts";
import { isEmptyFolder } from "../../../worker/volumes/files.ts";
import { isVolumeName } from "../../../worker/volumes/volume.ts";
import { isAnonymousName } from "./project.ts";

const lookEveryMs = 10_000;
/** Further names are left out of the node's description. */
const namesBytesMax = 12 * 1024;

/** Where the Docker Engine of this host is, if there is one. */
export interface DockerPlace {
  readonly socket: string;
  readonly dataRoot: string;
  /** This daemon may listen at Docker's path itself. */
  readonly ownSockets: readonly string[];
}

/** Whether another program than this daemon has a socket at Docker's path. */
export async function hasDockerSocket({ socket, ownSockets }: DockerPlace): Promise<boolean> {
  if (!(await stat(socket).catch(() => undefined))?.isSocket()) return false;
  const real = (path: string) => realpath(path).catch(() => path);
  return !(await Promise.all(ownSockets.map(real))).includes(await real(socket));
}

/** Looks at Docker's files. It never connects, because systemd would then start a Docker that somebody has stopped. */
export class DockerWatch {
  readonly #place: DockerPlace;
  #facts: DockerFacts = { volumes: [], socketPaths: [] };

  constructor(place: DockerPlace) {
    this.#place = place;
  }

  get facts(): DockerFacts {
    return this.#facts;
  }

  /** Resolves after the signal. */
  async run(onChange: () => void, clock: Clock, signal: AbortSignal): Promise<void> {
    const { socket, dataRoot } = this.#place;
    while (!signal.aborted) {
      const paths = isDockerSocket(socket) ? [...dockerSockets] : [socket];
      const socketPaths = (await hasDockerSocket(this.#place)) ? paths : [];
      const facts = { volumes: await filledVolumes(join(dataRoot, "volumes")), socketPaths };
      if (!isDeepStrictEqual(facts, this.#facts) && !signal.aborted) {
        this.#facts = facts;
        onChange();
      }
      await sleep(clock, lookEveryMs, signal).catch(() => {});
    }
  }
}

async function filledVolumes(folder: string): Promise<string[]> {
  const names: string[] = [];
  let freeBytes = namesBytesMax;
  for (const name of (await readdir(folder).catch(() => [])).sort()) {
    if (!isVolumeName(name) || isAnonymousName(name)) continue;
    // With options it may be a mount of a file server, which might never answer. With a record it is Skep's.
    const files = await readdir(join(folder, name)).catch((): string[] => []);
    if (files.includes("opts.json") || files.includes("volume.json")) continue;
    if (await isEmptyFolder(join(folder, name, "_data")).catch(() => true)) continue;
    freeBytes -= name.length + 3;
    if (freeBytes < 0) break;
    names.push(name);
  }
  return names;
}
