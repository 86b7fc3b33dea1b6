import * as real from "../../../../src/cli/exec/attach-run.ts";

export const { processRequestFields } = real;

/** The simulator has no streams, so `service run` ends once it has requested its task. */
export const attachToRun: typeof real.attachToRun = async () => 0;

export const throwNotStarted: typeof real.throwNotStarted = (error) => {
  throw error;
};
