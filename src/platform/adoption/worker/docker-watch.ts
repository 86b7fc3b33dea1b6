import { readdir, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Clock, sleep } from "../../../base/clock.ts";
import type { DockerFacts } from "../../../gen/skep/DockerFacts.ts";
import { dockerSockets, isDockerSocket } from "../../../worker/volumes/bind-source.ts";
import { isEmptyFolder } from "../../../worker/volumes/files.ts";
import { isVolumeName } from "../../../worker/volumes/volume.ts";
import { isAnonymousName } from "./project.ts";

const pollIntervalMs = 10_000;
/** Size limit for the Docker volume names in the node description. Names beyond the limit are omitted. */
const namesBytesMax = 12 * 1024;

/** Where the Docker Engine of this host is, if there is one. */
export interface DockerLocation {
  readonly socket: string;
  readonly dataRoot: string;
  /** The sockets of skepd itself, which may include Docker's socket path. */
  readonly ownSockets: readonly string[];
}

/** Whether Docker's socket exists and belongs to a program other than this daemon. */
export async function hasDockerSocket({ socket, ownSockets }: DockerLocation): Promise<boolean> {
  if (!(await stat(socket).catch(() => undefined))?.isSocket()) return false;
  const real = (path: string) => realpath(path).catch(() => path);
  return !(await Promise.all(ownSockets.map(real))).includes(await real(socket));
}

/**
 * Polls Docker's socket file and volume folders. Never connects to the socket, because systemd's socket activation
 * would restart a Docker that was stopped on purpose.
 */
export class DockerWatch {
  readonly #location: DockerLocation;
  #state: DockerFacts = { volumes: [], socketPaths: [] };

  constructor(location: DockerLocation) {
    this.#location = location;
  }

  get state(): DockerFacts {
    return this.#state;
  }

  /** Polls until the signal is aborted. */
  async run(onChange: () => void, clock: Clock, signal: AbortSignal): Promise<void> {
    const { socket, dataRoot } = this.#location;
    while (!signal.aborted) {
      // The default socket is reachable under both /run and /var/run.
      const paths = isDockerSocket(socket) ? [...dockerSockets] : [socket];
      const socketPaths = (await hasDockerSocket(this.#location)) ? paths : [];
      const state = { volumes: await listNonEmptyVolumes(join(dataRoot, "volumes")), socketPaths };
      if (!isDeepStrictEqual(state, this.#state) && !signal.aborted) {
        this.#state = state;
        onChange();
      }
      await sleep(clock, pollIntervalMs, signal).catch(() => {});
    }
  }
}

async function listNonEmptyVolumes(folder: string): Promise<string[]> {
  const names: string[] = [];
  let freeBytes = namesBytesMax;
  for (const name of (await readdir(folder).catch(() => [])).sort()) {
    if (!isVolumeName(name) || isAnonymousName(name)) continue;
    // A volume with opts.json may be a network mount, which could hang. A volume with volume.json belongs to Skep.
    const files = await readdir(join(folder, name)).catch((): string[] => []);
    if (files.includes("opts.json") || files.includes("volume.json")) continue;
    if (await isEmptyFolder(join(folder, name, "_data")).catch(() => true)) continue;
    // Allow 3 bytes of encoding overhead per name.
    freeBytes -= name.length + 3;
    if (freeBytes < 0) break;
    names.push(name);
  }
  return names;
}
