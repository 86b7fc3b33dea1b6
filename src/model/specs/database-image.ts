import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { isDatabase, isDatabaseMount } from "../database.ts";
import { withImage } from "../images/followed-tag.ts";
import { imageKey } from "../images/image-key.ts";

/**
 * Pure: `restored` with the image of `newer`, if that is a database on the same files, which it may have converted.
 * Otherwise it returns `restored` itself.
 */
export function withDatabaseImageOf(restored: ServiceSpec, newer: ServiceSpec | null): ServiceSpec {
  const { task, annotations } = restored;
  const source = newer?.task?.container;
  if (!task?.container || !annotations || !source || !isDatabase(newer)) return restored;
  if (isSameImage(task.container.image, source.image) || hasOtherFiles(restored, newer))
    return restored;
  const {
    followsTag: _follows,
    _followsTag,
    shownImage: _shown,
    _shownImage,
    ...container
  } = task.container;
  const tag = newer.annotations?.labels[imageLabel];
  const platforms = newer.task?.placement?.platforms ?? [];
  const spec = {
    ...restored,
    annotations: {
      ...annotations,
      labels: { ...annotations.labels, ...(tag && { [imageLabel]: tag }) },
    },
    task: {
      ...task,
      container: { ...container, registryAuth: source.registryAuth },
      placement: {
        constraints: [],
        preferences: [],
        maxReplicasPerNode: 0,
        ...task.placement,
        platforms,
      },
    },
  };
  return withImage(spec, source.image, source.followsTag ?? false, source.shownImage);
}

function isSameImage(a: string, b: string): boolean {
  return (imageKey(a).digest || a) === (imageKey(b).digest || b);
}

// An upgrade by dump and restore leaves the old files alone, and only the old image can read those.
function hasOtherFiles(restored: ServiceSpec, newer: ServiceSpec): boolean {
  const filesOf = (spec: ServiceSpec) => {
    const { mounts = [], env = [] } = spec.task?.container ?? {};
    const folder = env.find((entry) => entry.startsWith("PGDATA="));
    return mounts
      .filter((mount) => isDatabaseMount(spec, mount))
      .map(({ source, volume }) => [source, volume?.subpath, folder].join());
  };
  const [before, after] = [filesOf(restored), filesOf(newer)];
  return before.length > 0 && !before.some((files) => after.includes(files));
}
