import * as real from "../../../../src/cli/relay/attend-run.ts";

export const { processOf } = real;

/** The simulator has no streams, so `service run` ends once it has requested its task. */
export const attendRun: typeof real.attendRun = async () => 0;

export const refused: typeof real.refused = (error) => {
  throw error;
};
