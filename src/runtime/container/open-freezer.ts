import { freezerFile } from "../cgroups/cgroup-paths.ts";
import { type Mounting, VolumeFreezer } from "../freezer/volume-freezer.ts";
import type { Container } from "./container.ts";
import type { MakerDeps } from "./make-container.ts";

/** The freezer for the containers of a runtime. */
export function openFreezer(
  containers: ReadonlyMap<string, Container>,
  debugContainers: Iterable<Mounting>,
  { host, cgroupParent, layout, clock }: MakerDeps,
): VolumeFreezer {
  return new VolumeFreezer({
    running: () => [
      ...debugContainers,
      ...[...containers.values()].flatMap(({ info, spec }) =>
        info.state === "running" ? spec : [],
      ),
    ],
    freezerFileOf: (id) => freezerFile(host.cgroupVersion, `${cgroupParent}/${id}`),
    record: layout.frozen,
    clock,
  });
}
