import * as real from "../../../../src/console/server/session-of.ts";

/** The clock of the console's server. */
export const consoleTime = { now: () => 0 };

export const sessionOf: typeof real.sessionOf = (...args) => ({
  ...real.sessionOf(...args),
  now: () => consoleTime.now(),
});
