import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { type CopyOnNode, hostnameOf } from "../../../../model/volumes/copies.ts";
import { optionsDigestOf } from "../../../../model/volumes/driver-options.ts";
import { volumeNameMatchersOf } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  hasLiteralOptions,
  isSameStorage,
  namedMountsOf,
  reachableCopies,
  storageOf,
} from "./changed-drivers.ts";

/**
 * Warns if a volume of the spec already exists on a device or plugin that the user may not expect. `view` must not
 * contain the new spec yet.
 */
export function optionWarnings(view: StoreView, service: Pick<Service, "id" | "spec">): string[] {
  const mounts = namedMountsOf(service.spec);
  if (mounts.length === 0) return [];
  const copies = reachableCopies(view, service.spec).filter(({ copy }) => copy.storage);
  const nameMatcherFor = volumeNameMatchersOf(service);
  const before = view.get("service", service.id);
  const warnings = mounts.flatMap((mount) => {
    const matchesName = nameMatcherFor(mount.source); // The source may be a template.
    const named = copies.filter(({ copy }) => matchesName(copy.name));
    return named.flatMap((held) => warningOf(held, mount, before) ?? []).slice(0, 1);
  });
  return [...new Set(warnings)];
}

function warningOf(
  { node, copy }: CopyOnNode,
  mount: Mount,
  before: Service | undefined,
): string | undefined {
  const { plugin, isPlain } = storageOf(mount);
  const found = `on node ${hostnameOf(node)}, volume ${copy.name} is on ${copy.storage?.place}`;
  const recreateAdvice = `give it another name, or remove its services and run \`skep volume rm --cluster ${copy.name}\``;
  // In a stack, a volume without options declares a plain volume. Any other mount without options accepts the
  // existing volume.
  if (isPlain && mount.volume?.labels[stackLabel] !== undefined) {
    return `${found}, and stays there although the stack names no driver_opts: declare it as external to keep that; for a plain volume, ${recreateAdvice}`;
  }
  const matchesExistingOptions = (candidate: Mount) =>
    optionsDigestOf(storageOf(candidate).options) === copy.storage?.optionsDigest;
  if (!hasLiteralOptions(mount) || matchesExistingOptions(mount)) return undefined;
  const earlier = namedMountsOf(before?.spec ?? null).filter(
    ({ source }) => source === mount.source,
  );
  const isSame = earlier.some((earlierMount) => isSameStorage(earlierMount, mount));
  // Nodes only apply the options that an update has set or changed, and never those of a plugin.
  const areOptionsIgnored =
    plugin !== undefined || (isSame && !before?.appliedVolumes?.sources.includes(mount.source));
  if (areOptionsIgnored) {
    return `${found} with other options, and keeps them: name those that \`skep volume inspect ${copy.name}\` shows there; for the new ones, ${recreateAdvice}`;
  }
  if (isSame || earlier.some(matchesExistingOptions)) return undefined;
  return `${found} with other options: new tasks get the device that the service names, and no data is copied to it; name the old one to go back`;
}
