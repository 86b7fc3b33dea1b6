import type { FileStep } from "../base/user-paths/file-step.ts";
import { volumeFilesStep } from "../platform/worker/relay/volume-files.ts";
import { readStep, statStep, writeStep } from "../worker/containers/remote-files.ts";
import { volumeStep } from "../worker/volumes/use-volume.ts";

/** What skepd does in a process of its own when a file server is involved. */
export const fileSteps: readonly FileStep<never>[] = [
  statStep,
  readStep,
  writeStep,
  volumeStep,
  volumeFilesStep,
];
