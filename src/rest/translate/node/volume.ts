import type { VolumeJson } from "../../../api/wire/volume.ts";
import type { VolumeData } from "../../backend/volumes.ts";
import { millisJson } from "../fields/time.ts";

/** Docker's JSON of a volume. `usage` adds the fields for /system/df. */
export function volumeJson(volume: VolumeData, usage = false): VolumeJson {
  return {
    Name: volume.name,
    Driver: volume.driver,
    Mountpoint: volume.mountpoint,
    // Docker shows whole seconds.
    CreatedAt: millisJson(Math.floor(volume.createdAtMs / 1000) * 1000),
    Labels: orNull(volume.labels),
    Options: orNull(volume.options),
    Scope: volume.isGlobal === true ? "global" : "local",
    ...(usage ? { UsageData: { Size: volume.sizeBytes, RefCount: volume.references } } : {}),
  };
}

// Docker shows an empty map as null.
function orNull(texts: Readonly<Record<string, string>>): Record<string, string> | null {
  return Object.keys(texts).length === 0 ? null : { ...texts };
}
