import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { randomName } from "../../rest/random-name.ts";
import { plannedVolumesOf } from "../../worker/containers/container-volumes.ts";
import { StandaloneContainers } from "../../worker/containers/standalone-containers.ts";
import type { LocalEvents } from "../events/local-events.ts";
import type { HostParts } from "../host-parts.ts";
import type { StateDir } from "../state/state-dir.ts";

export interface StandalonePartsDeps {
  readonly host: HostParts;
  readonly state: StateDir;
  readonly events: LocalEvents;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Adopts the standalone containers of this node. Those whose restart policy wants them running are started in
 * the background.
 */
export async function openStandalone(deps: StandalonePartsDeps): Promise<StandaloneContainers> {
  const { host, state, events, clock, random } = deps;
  const standalone = await StandaloneContainers.open(
    { folder: state.standalone },
    {
      runtime: host.runtime,
      images: host.images,
      volumes: host.volumes,
      networks: host.localNetworks,
      randomName: () => randomName(random),
      onEvent: (action, { id, name, config }, extra) =>
        events.emit("container", action, id, {
          ...config.labels,
          image: config.image,
          name,
          ...extra,
        }),
      clock,
      random,
      log: deps.log.child({ module: "containers" }),
    },
  );
  // Registers all standalone containers, including stopped ones, as users of their volumes.
  host.volumes.users.add(() =>
    standalone.list().flatMap(({ record }) => {
      const { id, name } = record;
      if (host.runtime.find(id) === undefined) return [];
      const mounted = host.runtime.spec(id).mounts.flatMap(({ volume }) => volume ?? []);
      // A spec that was unreadable has been recreated without mounts, which does not make its volumes unused.
      const volumes = mounted.length > 0 ? mounted : plannedVolumesOf(record);
      return { containerId: id, volumes, isActive: false, standaloneName: name };
    }),
  );
  // A container that exited while no daemon was running may be restarting already.
  const running = standalone
    .list()
    .filter(({ isRunning, waitsForRestart }) => isRunning || waitsForRestart);
  // All others have exited, so their network connections are removed.
  await host.localNetworks.keepOnly(new Set(running.map(({ record }) => record.id)));
  standalone.startWithDaemon();
  return standalone;
}
