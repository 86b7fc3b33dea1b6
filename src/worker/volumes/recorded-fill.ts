import { join } from "node:path";
import { type FillVolume, fillVolume } from "./fill-volume.ts";
import { type Filling, needsMount, type Volume } from "./volume.ts";
import type { VolumeRecords } from "./volume-records.ts";

/** Like `fillVolume`, but notes the copy in the volume's record, so that the next container completes an interrupted one. */
export async function fillAndRecord(
  records: VolumeRecords,
  volume: Volume,
  wanted: Filling,
  paths: Pick<FillVolume, "layerPaths" | "target" | "folder" | "viewFolder">,
): Promise<void> {
  const { fillings = [] } = volume;
  const begun = fillings.find(({ subpath }) => subpath === wanted.subpath);
  const others = fillings.filter((filling) => filling !== begun);
  const filling = begun ?? wanted;
  let isRecorded = begun !== undefined;
  await fillVolume({
    ...paths,
    // The staging folder must be on the same file system. Other nodes may fill the same network file system, so its
    // name has the container's id.
    staging: needsMount(volume)
      ? join(paths.folder, `.skep-fill-${filling.containerId}`)
      : records.staging(volume.name),
    isBegun: isRecorded,
    onBegin: async () => {
      await records.write({ ...volume, fillings: [...others, filling] });
      isRecorded = true;
    },
  });
  if (isRecorded) await records.write({ ...volume, fillings: others });
}
