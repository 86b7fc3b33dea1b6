import { adoptedWriters } from "../../../api/syntax/adopted-label.ts";
import { KeyedMutex } from "../../../base/async/keyed-mutex.ts";
import { type Clock, sleep } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import type { AdoptionOrder } from "../../../gen/skep/AdoptionOrder.ts";
import type { AdoptionReportInput } from "../../../gen/skep/AdoptionReport.ts";
import type { AdoptionWork } from "../../../gen/skep/AdoptionWork.ts";
import type { DockerFacts } from "../../../gen/skep/DockerFacts.ts";
import type { DockerNetwork } from "../../../gen/skep/DockerNetwork.ts";
import type { ImageStore } from "../../../image/image-store.ts";
import { isActiveOrExternal } from "../../../worker/volumes/copies/copy.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import { adoptImages } from "./adopt-images.ts";
import { adoptVolume } from "./adopt-volume.ts";
import {
  type DockerContainer,
  DockerEngine,
  type DockerVolumeJson,
  type Labels,
} from "./docker-engine.ts";
import { type DockerLocation, DockerWatch, hasDockerSocket } from "./docker-watch.ts";
import { containersOf, isLive, projectKindOf, swarmServiceLabel, volumesOf } from "./project.ts";
import { readHost } from "./read-host.ts";
import { readSecrets } from "./read-secrets.ts";
import { scanDockerSwarm } from "./scan-swarm.ts";
import { taskVolumesOf, unheldVolumeItems } from "./task-volumes.ts";
import { unnamedVolumes } from "./unnamed-data.ts";

/**
 * How long to wait for a stack's tasks to exit, since `docker stack rm` returns before they do. After this timeout
 * their volumes are copied anyway and reported as unfinished.
 */
const stopWaitMs = 120_000;
const stopPollMs = 200;

export interface NodeAdoptionDeps {
  readonly docker: DockerLocation;
  readonly volumes: Volumes;
  readonly images: ImageStore;
  readonly clock: Clock;
}

interface DockerInfo {
  readonly Swarm?: { readonly NodeID?: string; readonly ControlAvailable?: boolean };
  readonly SecurityOptions?: readonly string[] | null;
}

/** The node side of `skep adopt`, which imports a project's volumes, images and secrets from the host's Docker. */
export class NodeAdoption {
  readonly #deps: NodeAdoptionDeps;
  readonly #docker: DockerEngine;
  readonly #watch: DockerWatch;
  /** Serializes copying per volume: an interrupted client leaves its copy running, and projects may share a volume. */
  readonly #volumeLocks = new KeyedMutex();
  readonly #stop = new AbortController();

  constructor(deps: NodeAdoptionDeps) {
    this.#deps = deps;
    this.#docker = new DockerEngine(deps.docker.socket);
    this.#watch = new DockerWatch(deps.docker);
  }

  get dockerState(): DockerFacts {
    return this.#watch.state;
  }

  start(onChange: () => void): void {
    void this.#watch.run(onChange, this.#deps.clock, this.#stop.signal);
  }

  stop(): void {
    this.#stop.abort(new Error("the daemon has stopped"));
  }

  /** Copies the data listed in `work`, or without `work` only scans the project. Never rejects. */
  async execute({ project, work }: AdoptionOrder): Promise<AdoptionReportInput> {
    try {
      if (work) return await this.#copy(project, work);
      if (await hasDockerSocket(this.#deps.docker)) return await this.#scan(project);
      if (!this.dockerState.volumes.some((name) => name.startsWith(`${project}_`))) return {};
      const { socket } = this.#deps.docker;
      return {
        error: `Docker has volumes of ${project} there, but no socket at ${socket}: start it, or name its socket with skepd's option docker-socket`,
      };
    } catch (error) {
      return { error: errorMessage(error) };
    }
  }

  async #scan(project: string): Promise<AdoptionReportInput> {
    const docker = this.#docker;
    const [info, allContainers, volumes] = await Promise.all([
      docker.json<DockerInfo>("/info"),
      docker.containers(),
      docker.volumes(),
    ]);
    const containers = containersOf(project, allContainers);
    const partlyAdopted = this.#deps.volumes.copies
      .all()
      .filter((copy) => copy.adoption?.project === project);
    const swarmScan = info.Swarm?.ControlAvailable
      ? await scanDockerSwarm(docker, project)
      : undefined;
    const kinds = [...containers, ...volumes].map(({ Labels }) => projectKindOf(project, Labels));
    // Only containers of Compose are recorded as writers, and the record outlives `docker compose down`.
    const wasCompose = partlyAdopted.some(({ labels }) => adoptedWriters(labels));
    const dockerScan = {
      dockerNodeId: info.Swarm?.NodeID ?? "",
      kind: kinds.find(Boolean) ?? (wasCompose ? "compose" : ""),
      volumes: volumesOf(
        project,
        containers,
        await this.#withUnnamedVolumes(project, allContainers, volumes),
        new Set(partlyAdopted.map(({ name }) => name)),
      ),
      services: containers
        .filter(isLive)
        .flatMap(({ Labels }) => Labels?.[swarmServiceLabel] ?? []),
      networks: await this.#externalNetworks(project, containers),
      swarm: swarmScan?.swarm ?? null,
    };
    const items = [
      ...unheldVolumeItems(project, taskVolumesOf(project, allContainers)),
      ...(swarmScan?.items ?? []),
    ];
    if (dockerScan.kind === "compose" && containers.length + partlyAdopted.length === 0) {
      const detail = `the project has no containers, so only its named volumes are found: if it has data in folders such as ./data, run "docker compose create" and adopt it again`;
      items.push({ kind: "node", name: "", outcome: "warning", detail });
    }
    if (dockerScan.volumes.length > 0 && info.SecurityOptions?.includes("name=userns")) {
      const detail = "its Docker remaps users, and the copied files keep their remapped owners";
      items.push({ kind: "node", name: "", outcome: "warning", detail });
    }
    return { survey: dockerScan, items };
  }

  async #withUnnamedVolumes(
    project: string,
    allContainers: readonly DockerContainer[],
    volumes: readonly DockerVolumeJson[],
  ): Promise<DockerVolumeJson[]> {
    const containers = containersOf(project, allContainers);
    const heldVolumes = taskVolumesOf(project, allContainers).filter(({ isHeld }) => isHeld);
    const copies = this.#deps.volumes.copies.all().filter(isActiveOrExternal);
    return [
      ...volumes,
      ...unnamedVolumes(await readHost({ project, containers, volumes, heldVolumes, copies })),
    ];
  }

  /** The user-defined networks that the project's containers use, but that do not belong to the project. */
  async #externalNetworks(
    project: string,
    containers: readonly DockerContainer[],
  ): Promise<DockerNetwork[]> {
    const used = containers.flatMap((container) =>
      Object.keys(container.NetworkSettings?.Networks ?? {}),
    );
    if (used.length === 0) return [];
    const networks =
      await this.#docker.json<
        {
          Name: string;
          Driver: string;
          Labels: Labels;
          Options: Labels;
          Internal: boolean;
          Ingress: boolean;
        }[]
      >("/networks");
    return networks
      .filter(({ Name, Labels }) => used.includes(Name) && projectKindOf(project, Labels) === "")
      .filter(({ Name, Driver, Ingress }) => {
        const isBuiltIn = Name === "bridge" || Ingress;
        return /^(overlay|bridge)$/.test(Driver) && !isBuiltIn;
      })
      .map(({ Name, Internal, Options }) => ({
        name: Name,
        isInternal: Internal,
        isEncrypted: Options?.["encrypted"] !== undefined,
      }));
  }

  async #copy(project: string, work: AdoptionWork): Promise<AdoptionReportInput> {
    const docker = this.#docker;
    const containers = containersOf(project, await docker.containers());
    const secrets = await readSecrets(work.secrets, containers, docker);
    const items: AdoptionItem[] = await adoptImages(containers, docker, this.#deps.images);
    if (work.waitsForStop && work.volumes.length > 0) await this.#waitForTasksToExit(project);
    const deps = { ...this.#deps, docker, signal: this.#stop.signal };
    for (const volume of await this.#withUnnamedVolumes(
      project,
      await docker.containers(),
      await docker.volumes(),
    )) {
      const name = volume.Name;
      if (!work.volumes.includes(name)) continue;
      const result = await this.#volumeLocks
        .run(name, () => adoptVolume(project, volume, deps))
        .catch((error: unknown) => ({ outcome: "failed", detail: errorMessage(error) }));
      items.push({ kind: "volume", name, ...result });
    }
    return { items, secrets };
  }

  async #waitForTasksToExit(project: string): Promise<void> {
    const { clock } = this.#deps;
    for (const endMs = clock.monotonic() + stopWaitMs; clock.monotonic() < endMs;) {
      const live = (await this.#docker.containers()).filter(isLive);
      if (!live.some(({ Labels }) => projectKindOf(project, Labels) === "stack")) return;
      await sleep(clock, stopPollMs, this.#stop.signal);
    }
  }
}
