import { join } from "node:path";
import { ClusterError } from "../base/errors.ts";

/** The folders in which a daemon stores its containers. */
export class FolderLayout {
  readonly dataRoot: string;
  readonly execRoot: string;

  constructor(dataRoot: string, execRoot: string) {
    this.dataRoot = dataRoot;
    this.execRoot = execRoot;
  }

  /** Has a folder for each container that survives a restart of the host. */
  get containers(): string {
    return join(this.dataRoot, "containers");
  }
  /** Has an OCI bundle for each container, which may be lost when the host restarts. */
  get bundles(): string {
    return join(this.execRoot, "containers");
  }
  /** conmon writes the exit code of each container here, to a file with the container's id as its name. */
  get exits(): string {
    return join(this.execRoot, "exits");
  }
  /** The state of runc. */
  get runcRoot(): string {
    return join(this.execRoot, "runc");
  }
  /** Names the cgroups that are frozen for a backup, while there are any. */
  get frozen(): string {
    return join(this.execRoot, "frozen");
  }
  /** A tmpfs, so that secrets are never written to a disk. */
  get secrets(): string {
    return join(this.execRoot, "secrets");
  }

  container(id: string): ContainerPaths {
    const data = join(this.containers, id);
    const bundle = join(this.bundles, id);
    return {
      data,
      bundle,
      spec: join(data, "container.json"),
      state: join(data, "state.json"),
      upper: join(data, "upper"),
      work: join(data, "work"),
      etc: join(data, "etc"),
      log: join(data, "container.log"),
      config: join(bundle, "config.json"),
      rootfs: join(bundle, "rootfs"),
      shm: join(bundle, "shm"),
      pidFile: join(bundle, "pid"),
      conmonPidFile: join(bundle, "conmon.pid"),
      attachSocket: join(bundle, "attach"),
      resizePipe: join(bundle, "winsz"),
      exitFile: join(this.exits, id),
      secrets: join(this.secrets, id),
      runcState: join(this.runcRoot, id),
    };
  }
}

/** Paths of one container. */
export interface ContainerPaths {
  readonly data: string;
  readonly bundle: string;
  readonly spec: string;
  readonly state: string;
  readonly upper: string;
  readonly work: string;
  readonly etc: string;
  readonly log: string;
  readonly config: string;
  readonly rootfs: string;
  /** The /dev/shm of a container with shareable IPC. */
  readonly shm: string;
  readonly pidFile: string;
  readonly conmonPidFile: string;
  readonly attachSocket: string;
  readonly resizePipe: string;
  readonly exitFile: string;
  readonly secrets: string;
  readonly runcState: string;
}

/** Throws INVALID_ARGUMENT unless `id` is safe as a file name and for runc. */
export function validateContainerId(id: string): void {
  if (!/^[a-z0-9][a-z0-9_-]{0,63}$/.test(id)) {
    throw new ClusterError("INVALID_ARGUMENT", `"${id}" is not a container id`);
  }
}
