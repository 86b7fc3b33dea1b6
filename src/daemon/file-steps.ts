import type { FileStep } from "../base/user-paths/file-step.ts";
import { volumeFilesStep } from "../platform/exec/worker/volume-files.ts";
import { readStep, statStep, writeStep } from "../worker/containers/remote-files.ts";
import { volumeStep } from "../worker/volumes/use-volume.ts";

/** File operations that skepd runs in a child process on network file systems, where they could hang. */
export const fileSteps: readonly FileStep<never>[] = [
  statStep,
  readStep,
  writeStep,
  volumeStep,
  volumeFilesStep,
];
